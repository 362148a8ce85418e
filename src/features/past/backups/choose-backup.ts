import { suggest } from '#base/suggest.ts'
import { warningOn, type Problem } from '#engine/problem.ts'
import { backupLagMs, type TimeMark } from '#etcd/moment.ts'
import type { BackupJson } from './backup-model.ts'
import { withDrops } from './key-drop.ts'
import { clockToleranceMs } from './parse-backups.ts'

/**
 * Sorts backups, grouped by cluster ID, which changes with each restore. The cluster with the latest backup comes
 * first. Within a cluster the revision decides, because a clock may have been wrong. Also sets `drop` on the backups
 * after which many keys were deleted.
 */
export function newestBackupsFirst(backups: readonly BackupJson[]): BackupJson[] {
  const byDate = backups.toSorted(
    (a, b) => Number(a.isFutureDated) - Number(b.isFutureDated) || b.time.localeCompare(a.time),
  )
  return [...Map.groupBy(byDate, ({ clusterId }) => clusterId).values()].flatMap((clusterBackups) =>
    withDrops(clusterBackups.toSorted((a, b) => b.revision - a.revision)),
  )
}

/**
 * The newest backup that is not suspected of damaged data. `clusterId` defaults to the cluster with the latest backup.
 * `backups` must be sorted newest first.
 */
export function newestGood(backups: readonly BackupJson[], clusterId = backups[0]?.clusterId): BackupJson | undefined {
  return backups.find((backup) => backup.clusterId === clusterId && backup.suspect === null)
}

/**
 * An estimate of when the cluster had the backup's revision. The snapshot is taken a little after the time in its name.
 */
export function markOfBackup({ time, revision }: Pick<BackupJson, 'time' | 'revision'>): TimeMark {
  return { timeMs: Date.parse(time) + backupLagMs, revision }
}

/** The warnings that a user must see before restoring this backup. `all`: the newest first. */
export function backupRemarks(chosen: BackupJson, all: readonly BackupJson[]): Problem[] {
  const clusterBackups = all.filter(({ clusterId }) => clusterId === chosen.clusterId)
  const position = clusterBackups.findIndex(({ name }) => name === chosen.name)
  const newerButSuspect = clusterBackups
    .slice(0, position)
    .filter(({ suspect, revision }) => suspect !== null && revision > chosen.revision)
  return [
    ...doubtsAbout(chosen),
    ...newerButSuspect.map(({ host, name, revision, suspect }) =>
      warningOn(host, {
        code: 'backup-suspect',
        message: `${name} has newer data (revision ${revision}), but is suspect: ${suspect}`,
        next: `to use it anyway, run the same command with ${name} instead of --latest, or recover with --from ${name}`,
      }),
    ),
    ...misdated(chosen, clusterBackups),
    ...recentDrop(chosen, clusterBackups.slice(position + 1)),
  ]
}

export function doubtsAbout({
  host,
  name,
  suspect,
  notChecked,
  savedDuringCorrupt,
  lacksV2Keys,
}: BackupJson): Problem[] {
  const doubts = [
    suspect !== null && `is suspect: ${suspect}`,
    suspect === null && savedDuringCorrupt && 'was saved during the alarm CORRUPT, but two members had its data',
    notChecked !== null && `was not fully checked: ${notChecked}`,
    lacksV2Keys && 'lacks the keys of the v2 API that the cluster had: they are in no snapshot or backup',
  ]
  return doubts.flatMap((doubt) => (doubt === false ? [] : warningOn(host, { message: `${name} ${doubt}` })))
}

/** Warns of backups from a wrong clock: dated in the future, or dated after `chosen` although their data is older. */
function misdated(chosen: BackupJson, clusterBackups: readonly BackupJson[]): Problem[] {
  const isLater = ({ time, revision }: BackupJson): boolean =>
    revision < chosen.revision && Date.parse(time) > Date.parse(chosen.time) + clockToleranceMs
  const wrong = clusterBackups.filter((backup) => backup.isFutureDated || isLater(backup))
  return [...Map.groupBy(wrong, ({ host }) => host)].flatMap(([host, [first]]) => {
    if (first === undefined) return []
    const date = first.isFutureDated ? 'a date in the future' : `a later date than ${chosen.name}, but older data`
    return warningOn(host, {
      message: `${first.name} has ${date}; its revision, ${first.revision}, decides how new it is`,
      next: `check the clocks: ${suggest`exec -- date -u`}`,
    })
  })
}

/** A drop of keys is reported for this many days, which is how long a host keeps the last backup from before it. */
const dropDays = 14

/**
 * Warns if many keys were deleted shortly before `chosen` was saved, as the user may want the backup from before that.
 */
function recentDrop(chosen: BackupJson, older: readonly BackupJson[]): Problem[] {
  const since = Math.min(Date.now(), Date.parse(chosen.time)) - dropDays * 86_400_000
  // Several hosts may have marked a backup before the same drop of keys. Use the newest of these.
  const lastBeforeDrop = older.find(
    ({ drop, suspect, revision }) =>
      drop !== null && suspect === null && revision < chosen.revision && Date.parse(drop.time) >= since,
  )
  if (lastBeforeDrop === undefined) return []
  const { host, name, keys, revision, drop } = lastBeforeDrop
  return [
    warningOn(host, {
      message: `the number of keys dropped from ${keys} to ${drop?.keys} before ${chosen.name} was saved; the last backup before the drop is ${name}`,
      next: [
        `if the keys were deleted by mistake, restore that one: ${suggest`snapshot restore ${name}`}, with --replace if the cluster exists`,
        `or bring back only these keys, while the cluster serves: ${suggest`keys restore PREFIX --from ${name}`}`,
        `until its next compaction, a running cluster still has them: etcdctl get PREFIX --prefix --rev ${revision}`,
      ],
    }),
  ]
}
