import { expect } from 'vitest'

import { runUnit } from '../../integration/support/backups.ts'
import { expectDone } from '../../integration/support/run-events.ts'
import { openSiteStore } from '../../integration/support/store.ts'
import { hostOutput } from '../../lab/lab.ts'
import { hosts } from '../fault-cluster.ts'
import type { Operation } from '../operation.ts'
import { endBackups } from './backups.ts'

export const journalOperations: readonly Operation[] = [
  {
    command: 'snapshot restore',
    variant: 'with a replay of the journal',
    clients: 'none',
    long: true,
    async begin({ site }) {
      site.edit({ backup: { every: '6h', test: '7d', journal: '1m' } })
      await expectDone(site.run('up'))
      await expectDone(site.run(['backup now', '--on', 'node1']))
      const value = String(Date.now())
      const revision = /"revision":(\d+)/.exec(await hostOutput('node1', `etcdctl put replayed ${value} -w json`))?.[1]
      await hostOutput('node1', 'etcdctl del replayed')
      expect(await runUnit('node1', 'etcd-backup-journal')).toMatchObject({ result: 'success' })
      // A run after the end finds another cluster.
      const clusterId = (await openSiteStore(site)).records.formed?.clusterId ?? ''
      return {
        args: ['--replace', '--revision', revision ?? '', '--cluster-id', clusterId, '--yes'],
        async end() {
          for (const host of hosts)
            expect(await hostOutput(host, 'etcdctl get replayed --print-value-only'), host).toBe(`${value}\n`)
          await endBackups(site, 'active')
        },
      }
    },
  },
]
