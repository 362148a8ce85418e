import { unixSeconds, type StatusSection } from '../../../session/status-section.ts'
import type { Colors } from '../../../ui/colors.ts'
import { markedLine } from '../../../ui/marked-line.ts'
import { ageText } from '../../../ui/units.ts'
import type { BackupHost } from '../info/backup-model.ts'
import { backupsOn, readBackupHosts } from '../stored/read-backups.ts'
import { backupsStatus, type BackupsStatus } from './ages.ts'
import { backupWarnings } from './warnings.ts'

interface Json {
  backups: BackupsStatus | null
}

export const backupsSection: StatusSection<Json, BackupHost[] | undefined> = {
  read: async (context) => context.cluster.backup && readBackupHosts(context),
  evaluate: (facts, hosts) => ({
    json: { backups: backupsStatus(facts, hosts && backupsOn(hosts)) },
    warnings: backupWarnings(facts, hosts ?? []),
  }),
  needsAttention: ({ backups }) => backups !== null && (backups.backupDue || backups.copyDue || backups.testDue),
  lines: oldBackups,
  summary,
  // After `down`, the hosts may still have backups.
  insteadOfUp: ({ backups }) =>
    (backups?.newest ?? null) === null
      ? undefined
      : 'to restore the newest backup: etcd-deploy snapshot restore --latest; for an empty cluster: etcd-deploy up',
  metrics: [
    {
      name: 'etcd_deploy_backup_timestamp_seconds',
      help: 'The time of the newest saved backup, of the newest copied one, and of the last restore test; 0 for never.',
      samples: ({ backups }) =>
        backups === null
          ? []
          : Object.entries({ saved: backups.newest, copied: backups.copied, tested: backups.tested }).map(
              ([kind, found]) => [{ kind }, found === null ? 0 : unixSeconds(found.time)],
            ),
    },
  ],
}

function summary({ backups }: Json): string | undefined {
  if (backups === null) return undefined
  const { newest, tested } = backups
  const age = newest === null ? 'no backup of this cluster yet' : `newest backup ${ageText(newest.ageSeconds)} old`
  const test = tested === null ? 'no restore tested yet' : `last restore test ${ageText(tested.ageSeconds)} ago`
  return `${age} · ${test}`
}

function oldBackups({ backups }: Json, colors: Colors): string[] {
  if (backups === null) return []
  const { everySeconds, testSeconds, backupDue, copyDue, testDue } = backups
  const late = (what: string, seconds: number | null): string =>
    markedLine(
      '!',
      null,
      `the last ${what} is missing or too old: the hosts should make one every ${ageText(seconds ?? 0)}`,
      colors,
    )
  return [
    ...(backupDue
      ? [late('backup', everySeconds), '    to save one, and see why it fails: etcd-deploy backup now']
      : []),
    // Without a new backup, there is nothing to copy.
    ...(copyDue && !backupDue
      ? [late('copy of a backup', everySeconds), '    to copy them, and see why it fails: etcd-deploy backup now']
      : []),
    ...(testDue ? [late('restore test', testSeconds), '    to test one now: etcd-deploy snapshot test --latest'] : []),
  ]
}
