import { expect } from 'vitest'

import { expectDone } from '../../integration/support/run-events.ts'
import type { Site } from '../../integration/support/site.ts'
import { untilHealthy } from '../../integration/support/until-healthy.ts'
import { hostOutput } from '../../lab/lab.ts'
import { hosts } from '../fault-cluster.ts'
import type { Operation } from '../operation.ts'

const backup = { every: '6h', test: '7d' }

export const backupOperations: readonly Operation[] = [
  {
    command: 'up',
    variant: 'timers for backups',
    clients: 'served',
    async begin({ site }) {
      site.edit({ backup: false })
      await expectDone(site.run('up'))
      site.edit({ backup })
      return { args: [], end: () => endBackups(site, 'active') }
    },
  },
  {
    command: 'up',
    variant: 'without timers for backups',
    clients: 'served',
    async begin({ site }) {
      site.edit({ backup: false })
      return { args: [], end: () => endBackups(site, 'inactive') }
    },
  },
  {
    command: 'backup now',
    clients: 'served',
    async busyHost() {
      const states = await Promise.all(hosts.map((host) => hostOutput(host, 'systemctl is-active etcd-backup || :')))
      return hosts[states.indexOf('activating\n')]
    },
    async begin({ site }) {
      // A slow copy keeps the job running until the fault comes.
      site.edit({ backup: { ...backup, copyWith: ['sh', '-c', 'sleep 2', 'sh', '{file}'] } })
      await expectDone(site.run('up'))
      return {
        args: [],
        async end() {
          // Every backup has its description, and no incomplete one is left.
          for (const host of hosts) {
            // The timer may have started another job.
            await untilHealthy(async () => {
              const names = await hostOutput(
                host,
                'find /var/backups/etcd -mindepth 2 -maxdepth 2 -printf "%f\\n" | sed "s/[.][a-z]*$//" | sort | uniq -c',
              )
              expect(names, host).toMatch(/^( +2 [\dTZ-]+-node\d\n)+$/)
              return true
            })
          }
          await endBackups(site, 'active')
        },
      }
    },
  },
]

/** Checks the timers, and returns to the default backups. */
export async function endBackups(site: Site, state: 'active' | 'inactive'): Promise<void> {
  for (const host of hosts)
    for (const timer of ['etcd-backup.timer', 'etcd-backup-test.timer'])
      expect(await hostOutput(host, `systemctl is-active ${timer} || :`), host).toBe(`${state}\n`)
  delete site.inventory.backup
  site.edit({})
  await expectDone(site.run('up'))
  await Promise.all(hosts.map((host) => hostOutput(host, 'rm -rf /var/backups/etcd/*')))
}
