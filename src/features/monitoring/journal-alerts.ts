import { suggest } from '#base/suggest.ts'
import { allowedLagS } from '#features/journal/api.ts'
import type { Cluster } from '#inventory/model.ts'
import { ageText } from '#ui/units.ts'
import type { Alert } from './alert.ts'
import { queriesOf } from './queries.ts'

/**
 * The alerts for a backup journal that lags. They wait longer than `status` does, as its metrics are as old as the last
 * run of its cron job.
 */
export function journalAlerts(cluster: Cluster): Alert[] {
  const { journalS, copyWith } = cluster.backup ?? {}
  if (journalS === undefined) return []
  const { lastBackup } = queriesOf(cluster)
  const lagS = allowedLagS(journalS)
  const alert = (name: string, kind: 'saved' | 'copied'): Alert => ({
    name,
    summary: `the journal was not ${kind} in the last ${ageText(lagS)}`,
    next: `See the cause with ${suggest`status`}, and try it: ${suggest`backup now`}`,
    warning: [`time() - ${lastBackup(kind, 'journal')} > ${lagS}`, '10m'],
  })
  return [
    alert('etcdJournalLags', 'saved'),
    ...(copyWith === undefined ? [] : [alert('etcdJournalNotCopied', 'copied')]),
  ]
}
