import { join } from 'node:path'

import { expect } from 'vitest'

import { putByToken, fetchToken } from '../../integration/auth/clients.ts'
import { pollAsOutsider } from '../../integration/auth/outsider.ts'
import { expectDone } from '../../integration/support/run-events.ts'
import { loadClientTls } from '../../integration/support/store.ts'
import { hostOutput } from '../../lab/lab.ts'
import { hosts } from '../fault-cluster.ts'
import type { Operation } from '../operation.ts'

const password = 'Pa55word-of-db'

export const authOperations: readonly Operation[] = [
  {
    command: 'auth enable',
    clients: 'served',
    long: true,
    resets: true,
    leavesOther: true,
    async begin(cluster) {
      await cluster.renew({ tls: { clients: { db: { cn: false } } } })
      const { site } = cluster
      site.env['DB_PASSWORD'] = password
      const users = { db: { roles: ['db'], password: { env: 'DB_PASSWORD' } } }
      site.edit({ auth: { roles: { db: { readWrite: ['/service/'] } }, users } })
      return {
        args: ['--yes'],
        async end() {
          const tls = await loadClientTls(site, 'db')
          const token = await fetchToken('node1', tls, 'db', password)
          for (const host of hosts) {
            expect(await putByToken(host, tls, token, '/service/x'), host).toBe('ok')
            expect(await putByToken(host, tls, token, '/other'), host).toContain('permission denied')
          }
        },
      }
    },
  },
  {
    command: 'snapshot restore',
    variant: 'from before authentication',
    clients: 'none',
    long: true,
    resets: true,
    leavesOther: true,
    async begin(cluster) {
      await cluster.renew({ tls: { clients: { db: { cn: false } } } })
      const { site } = cluster
      const file = join(site.folder, `open-${Date.now()}.db`)
      const tls = await loadClientTls(site, 'db')
      await hostOutput('node1', 'etcdctl user add root:leaked && etcdctl user grant-role root root')
      await expectDone(site.run(['snapshot save', file]))
      // The inventory has no auth, so only the old members know the setting and the password.
      await hostOutput('node1', 'etcdctl user passwd root --interactive=false && etcdctl auth enable', `${password}\n`)
      const outsider = pollAsOutsider(hosts, tls, { root: 'leaked' })
      return {
        args: ['--replace', file, '--yes'],
        async end() {
          await outsider.expectNeverServed()
          for (const host of hosts) expect(await fetchToken(host, tls, 'root', password), host).toBeDefined()
        },
      }
    },
  },
]
