import { expect } from 'vitest'
import { putByToken, tokenOf } from '../../integration/auth/clients.ts'
import { tlsOf } from '../../integration/support/store.ts'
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
          const tls = await tlsOf(site, 'db')
          const token = await tokenOf('node1', tls, 'db', password)
          for (const host of hosts) {
            expect(await putByToken(host, tls, token, '/service/x'), host).toBe('ok')
            expect(await putByToken(host, tls, token, '/other'), host).toContain('permission denied')
          }
        },
      }
    },
  },
]
