import { expect } from 'vitest'

import { readPeerAddresses, otherOf } from '../../integration/support/addresses-now.ts'
import { setAddresses } from '../../lab/addresses.ts'
import { hostOutput } from '../../lab/lab.ts'
import { hosts, type FaultCluster } from '../fault-cluster.ts'
import type { Operation } from '../operation.ts'

export const addressOperations: readonly Operation[] = [
  {
    command: 'change-ip',
    clients: 'served',
    leavesOther: true,
    async begin(cluster) {
      const [before = ''] = await readPeerAddresses(['node2'])
      const after = otherOf('node2', before)
      await setAddresses('node2', [before, after])
      return {
        args: ['node2', after, '--yes'],
        finish: ['--yes'],
        clients: () => cluster.clients('node2'),
        end: async () => moved(cluster, { node2: after }),
      }
    },
  },
  {
    command: 'change-ip',
    variant: 'all addresses are gone',
    clients: 'stopped',
    long: true,
    leavesOther: true,
    async begin(cluster) {
      const before = await readPeerAddresses(hosts)
      const after = hosts.map((host, index) => otherOf(host, before[index] ?? ''))
      await Promise.all(hosts.map((host, index) => setAddresses(host, [after[index] ?? ''])))
      const map = before.map((address, index) => `${address}=${after[index]}`).join(',')
      return {
        args: ['--map', map, '--yes'],
        finish: ['--yes'],
        async end() {
          for (const host of hosts) {
            expect(await hostOutput(host, 'iptables -t nat -S'), host).not.toContain('etcd-deploy')
            // `change-ip` keeps these copies for the user. No other operation leaves any.
            await hostOutput(host, 'rm -r /var/lib/etcd/member.before-change-ip-*')
          }
          moved(cluster, Object.fromEntries(hosts.map((host, index) => [host, after[index] ?? ''])))
        },
      }
    },
  },
]

/** The command has edited the inventory file, so later edits must contain the new addresses. */
function moved({ site }: FaultCluster, addresses: Record<string, string>): void {
  const { nodes } = site.inventory
  const movedNodes = Object.entries(addresses).map(([name, address]) => [name, { ...nodes[name], address }])
  site.edit({ nodes: { ...nodes, ...Object.fromEntries(movedNodes) } })
}
