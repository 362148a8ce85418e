import type { BackupJson } from '#features/past/api.ts'
import { reachedHosts } from '#observe/state.ts'
import type { StatusFacts } from '#session/status-section.ts'
import { jobLayoutOf } from '../job/layout.ts'

/** The cluster's newest verified backup, the newest that `copyWith` has copied, and the newest test restore of one. */
export interface BackupsStatus {
  newest: BackupAge | null
  copied: BackupAge | null
  tested: BackupAge | null
  /** The intervals `every` and `test` in the inventory. */
  everySeconds: number
  testSeconds: number | null
  /** True if the newest backup is older than twice its interval. `copyDue` and `testDue` follow the same rule. */
  backupDue: boolean
  /** False without `copyWith`, the user's command that copies backups off the host. */
  copyDue: boolean
  testDue: boolean
}

export interface BackupAge {
  name: string
  host: string
  /** RFC 3339. */
  time: string
  ageSeconds: number
}

/** Returns the newest saved, copied and test-restored backups, and whether each of them is too old. */
export function backupsStatus(facts: StatusFacts, backups: readonly BackupJson[]): BackupsStatus | null {
  const { cluster, clusterId, now } = facts
  const { backup } = cluster
  if (backup === undefined) return null
  // Ignore the backups of earlier clusters, which do not have the current data.
  const clusterBackups = backups.filter((each) => clusterId === undefined || each.clusterId === clusterId)
  const usable = clusterBackups.filter(({ suspect, isFutureDated }) => suspect === null && !isFutureDated)
  const { everyS, testS } = backup
  const secondsSince = (time: string): number => Math.max(0, Math.round((now.getTime() - Date.parse(time)) / 1000))
  const { timer, settings } = jobLayoutOf(cluster)
  /**
   * A backup is overdue only if the timers have been installed for long enough, too. `status` reports missing timers as
   * drift.
   */
  const isDue = (ageS: number | undefined, intervalS: number, installed = timer): boolean =>
    Math.min(ageS ?? Infinity, installedForS(facts, installed) ?? 0) > 2 * intervalS
  const newest = latest(usable, ({ time }) => time)
  const copied = latest(usable, (each) => (each.copied === null ? null : each.time))
  const tested = latest(clusterBackups, (each) => each.tested)
  const ageOf = (entry: typeof newest): BackupAge | null =>
    entry === undefined ? null : { ...nameOf(entry.backup), time: entry.at, ageSeconds: secondsSince(entry.at) }
  const ages = { newest: ageOf(newest), copied: ageOf(copied), tested: ageOf(tested) }
  return {
    ...ages,
    everySeconds: everyS,
    testSeconds: testS ?? null,
    backupDue: isDue(ages.newest?.ageSeconds, everyS),
    // Count from the last change of the settings file, because `copyWith` may have been added after the timer.
    copyDue: backup.copyWith !== undefined && isDue(ages.copied?.ageSeconds, everyS, settings),
    testDue: testS !== undefined && isDue(ages.tested?.ageSeconds, testS),
  }
}

function nameOf({ name, host }: BackupJson): Pick<BackupJson, 'name' | 'host'> {
  return { name, host }
}

function latest(
  backups: readonly BackupJson[],
  timeOf: (backup: BackupJson) => string | null,
): { backup: BackupJson; at: string } | undefined {
  return backups
    .flatMap((backup) => {
      const at = timeOf(backup)
      return at === null ? [] : [{ backup, at }]
    })
    .toSorted((one, other) => Date.parse(other.at) - Date.parse(one.at))[0]
}

/** The longest time for which a host has had this file unchanged. */
function installedForS({ observed, now }: StatusFacts, path: string): number | undefined {
  const ages = reachedHosts(observed).flatMap(([, hostState]) => {
    const file = hostState.files.get(path)
    return file === undefined ? [] : [now.getTime() / 1000 - file.modifiedS]
  })
  return ages.length === 0 ? undefined : Math.max(...ages)
}
