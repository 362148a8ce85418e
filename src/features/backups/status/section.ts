import { suggest } from '#base/suggest.ts'
import { backupListing, readBackupHosts, type BackupHost } from '#features/past/api.ts'
import type { ObserveContext } from '#observe/hosts.ts'
import { unixSeconds, type MetricSample, type StatusSection } from '#session/status-section.ts'
import type { Colors } from '#ui/colors.ts'
import { markedLine } from '#ui/marked-line.ts'
import { ageText } from '#ui/units.ts'
import { backupsStatus, type BackupsStatus } from './ages.ts'
import { backupWarnings } from './warnings.ts'

/** This section's keys in `status --json`. `backupsUnread` names the hosts whose backups could not be listed. */
interface Json {
  backups: BackupsStatus | null
  backupsUnread?: string[]
  backupsOff?: true
}

/** The part of `status` that reports the backups. */
export const backupsSection: StatusSection<Json, BackupHost[] | undefined> = {
  readEarly: read,
  read,
  evaluate(facts, hosts = []) {
    const { backups, unread } = backupListing(hosts)
    const json = {
      backups: unread.length === hosts.length ? null : backupsStatus(facts, backups),
      ...(facts.cluster.noBackup === 'off' && { backupsOff: true as const }),
      ...(unread.length > 0 && { backupsUnread: unread.map(({ host }) => host) }),
    }
    return { json, warnings: backupWarnings(facts, hosts) }
  },
  needsAttention: ({ backups }) => backups !== null && (backups.backupDue || backups.copyDue || backups.testDue),
  lines: oldBackups,
  summary,
  // The advice if there is no cluster. After `down`, the hosts may still have backups to restore.
  insteadOfUp({ backups, backupsUnread }) {
    const empty = `for an empty cluster: ${suggest`up`}`
    if (backups?.newest) return `to restore the newest backup: ${suggest`snapshot restore --latest`}; ${empty}`
    return backupsUnread && `the hosts may have backups: ${suggest`backup list`}; ${empty}`
  },
  metrics: [
    {
      name: 'etcd_deploy_backup_timestamp_seconds',
      help: 'The time of the newest saved backup, of the newest copied one, and of the last restore test; 0 for never.',
      samples: ({ backups, backupsUnread }) =>
        backups === null
          ? []
          : Object.entries({ saved: backups.newest, copied: backups.copied, tested: backups.tested }).flatMap(
              ([kind, age]): MetricSample[] =>
                // Report 0 for "never" only if all hosts were read.
                age === null && backupsUnread ? [] : [[{ kind }, age === null ? 0 : unixSeconds(age.time)]],
            ),
    },
  ],
}

async function read(context: ObserveContext): Promise<BackupHost[] | undefined> {
  return context.cluster.backup && readBackupHosts(context)
}

function summary({ backups, backupsUnread, backupsOff }: Json): string | undefined {
  if (backupsOff === true) return 'no backups, as the inventory says backup: false'
  const { newest = null, tested = null } = backups ?? {}
  const unknown = backupsUnread && `the backups on ${backupsUnread.join(', ')} are unknown`
  if (backups === null) return unknown
  const age = newest && `newest backup ${ageText(newest.ageSeconds)} old`
  const test = tested && `last restore test ${ageText(tested.ageSeconds)} ago`
  if (unknown !== undefined) return [age, test, unknown].filter((part) => part !== null).join(' · ')
  return `${age ?? 'no backup of this cluster yet'} · ${test ?? 'no restore tested yet'}`
}

function oldBackups({ backups, backupsUnread }: Json, colors: Colors): string[] {
  if (backups === null) return []
  const { everySeconds, testSeconds, backupDue, copyDue, testDue } = backups
  const late = (what: string, seconds: number | null): string =>
    markedLine(
      '!',
      null,
      `the last ${what} is missing or too old${backupsUnread ? ' on the hosts that were read' : ''}: the hosts should make one every ${ageText(seconds ?? 0)}`,
      colors,
    )
  return [
    ...(backupDue
      ? [late('backup', everySeconds), `    to save one, and see why it fails: ${suggest`backup now`}`]
      : []),
    // Without a new backup, there is nothing to copy.
    ...(copyDue && !backupDue
      ? [late('copy of a backup', everySeconds), `    to copy them, and see why it fails: ${suggest`backup now`}`]
      : []),
    ...(testDue ? [late('restore test', testSeconds), `    to test one now: ${suggest`snapshot test --latest`}`] : []),
  ]
}
