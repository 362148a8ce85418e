import { expect } from 'vitest'

import { putMegabytes } from '../../integration/support/fill-database.ts'
import { allowReboots } from '../../integration/support/reboots.ts'
import { expectDone } from '../../integration/support/run-events.ts'
import { hostOutput } from '../../lab/lab.ts'
import { hosts } from '../fault-cluster.ts'
import type { Operation } from '../operation.ts'

export const maintenanceOperations: readonly Operation[] = [
  {
    command: 'space',
    variant: 'reclaim',
    clients: 'served',
    async begin({ site }) {
      const { settings = {} } = site.inventory
      // With a small quota, a few megabytes are worth a defragmentation.
      site.edit({ settings: { ...settings, 'quota-backend-bytes': '64MiB' } })
      await expectDone(site.run('up'))
      await putMegabytes(12, 'history')
      const before = await fileSizes()
      return {
        args: ['--reclaim', '--yes'],
        async end() {
          const after = await fileSizes()
          expect(Math.max(...after)).toBeLessThan(Math.min(...before) - 5e6)
          for (const host of hosts)
            expect(await hostOutput(host, 'ls /var/lib/etcd/member/snap /run/systemd/system')).not.toMatch(
              /db\.tmp|defrag/,
            )
          site.edit({ settings })
          await expectDone(site.run('up'))
        },
      }
    },
  },
  {
    command: 'exec',
    variant: 'rolling with a reboot',
    clients: 'served',
    long: true,
    byReason: true,
    async begin() {
      const log = '/var/tmp/patched'
      await hostOutput('node2', `touch /run/reboot-required; : >${log}`)
      const endReboots = allowReboots(['node2'])
      return {
        args: [
          '--rolling',
          '--reboot=if-needed',
          '--sudo',
          '--on=node2',
          '--',
          'sh',
          '-c',
          `pgrep -cx etcd >>${log} || :`,
        ],
        async end(runs) {
          await endReboots()
          await hostOutput('node2', 'test ! -e /run/reboot-required')
          // The member was stopped each time, and no run has started the command twice.
          expect(await hostOutput('node2', `cat ${log}; rm ${log}`)).toMatch(new RegExp(`^(0\n){1,${runs}}$`))
        },
      }
    },
  },
]

async function fileSizes(): Promise<number[]> {
  const statuses = await hostOutput('node1', 'etcdctl endpoint status --cluster -w json')
  return (JSON.parse(statuses) as { Status: { dbSize: number } }[]).map(({ Status }) => Status.dbSize)
}
