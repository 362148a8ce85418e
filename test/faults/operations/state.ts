import { expect } from 'vitest'

import { expectDone, summaryOf } from '../../integration/support/run-events.ts'
import { differing, servedSerials } from '../../integration/support/served-certificates.ts'
import { newSite } from '../../integration/support/site.ts'
import { hostOutput } from '../../lab/lab.ts'
import { hosts } from '../fault-cluster.ts'
import type { Operation } from '../operation.ts'

const env = { ETCD_STATE_PASSPHRASE: 'gulf-tidbit-overdue-snare-woven-clamp' }

export const stateOperations: readonly Operation[] = [
  {
    command: 'rotate-certs',
    variant: 'with shared state',
    clients: 'served',
    async begin(cluster) {
      const { site } = cluster
      const { inventory } = site
      Object.assign(site.env, env)
      site.edit({ state: { passphrase: { env: 'ETCD_STATE_PASSPHRASE' } } })
      await expectDone(site.run('up'))
      const before = await servedSerials(hosts)
      return {
        args: [],
        clients: () => cluster.clients(),
        follow: true,
        async end() {
          expect(differing(before, await servedSerials(hosts))).toHaveLength(2 * hosts.length)
          // A controller with only the inventory must find every certificate that the members have.
          const other = await newSite({ ...site.inventory, nodes: hosts })
          const up = await other.run('up', { env }).finally(() => other.remove())
          expect({ code: up.code, changed: summaryOf(up).changed }, up.stdout).toEqual({ code: 0, changed: [] })
          site.inventory = inventory
          site.edit({})
          await Promise.all(hosts.map((host) => hostOutput(host, 'rm -r /var/lib/etcd-deploy/etcd.shared')))
          // The settings of the backups still name the state.
          await expectDone(site.run('up'))
        },
      }
    },
  },
]
