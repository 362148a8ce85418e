import { warningOf } from '#base/errors.ts'
import { suggest, words } from '#base/suggest.ts'
import { warningOn, type Problem } from '#engine/problem.ts'
import { listingWarnings, newestFirst, type BackupHost, type ListedHost } from '#features/past/api.ts'
import type { Backup } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { reachedHosts } from '#observe/state.ts'
import type { StatusFacts, StatusWarning } from '#session/status-section.ts'
import { bytesText } from '#ui/units.ts'
import { jobLayoutOf } from '../job/layout.ts'
import { lowSpaceProblems } from '../stored/backup-space.ts'

/** The problems of the backups on each host, and of the disks that they may share with the data. */
export function backupWarnings(facts: StatusFacts, backupHosts: readonly BackupHost[]): StatusWarning[] {
  const { cluster, clusterId } = facts
  const { backup, service } = cluster
  const listed = backupHosts.filter((host) => 'backups' in host)
  const each = (check: (backup: Backup, host: ListedHost) => Problem[]): Problem[] =>
    backup === undefined ? [] : listed.flatMap((host) => check(backup, host))
  const urgent = [
    ...listingWarnings(backupHosts.filter((host) => 'notListed' in host)),
    ...each(lowSpaceProblems),
    ...each((desired, host) => unusable(desired, host, clusterId)),
    ...fullDisks(facts, listed),
    ...missingSecrets(facts),
  ]
  // One failed run is no emergency: the next one may succeed before the newest backup is too old.
  const others = [
    ...listingWarnings(listed),
    ...each(futureDates),
    ...listed.flatMap((host) => failedRuns(service.name, host)),
  ]
  return [
    ...urgent.map(({ error }) => ({ ...warningOf(error), severity: 'attention' as const })),
    ...others.map(({ error }) => ({ ...warningOf(error), severity: 'note' as const })),
  ]
}

function unusable({ copyWith }: Backup, { host, backups }: ListedHost, clusterId: string | undefined): Problem[] {
  const own = newestFirst(backups).filter((backup) => clusterId === undefined || backup.clusterId === clusterId)
  const [newest] = own
  // Until the first backup after a restore, the last one before it shows whether the copies work.
  const recent = own.length > 0 ? own : newestFirst(backups).slice(0, 1)
  const uncopied = recent.find(({ copyFailed, suspect }) => copyFailed && suspect === null)
  const again = suggest`backup now --on ${host}`
  const problems: Problem[] = []
  if (newest !== undefined && newest.suspect !== null)
    problems.push(
      warningOn(host, {
        code: 'backup-suspect',
        message: `its newest backup, ${newest.name}, is suspect: ${newest.suspect}`,
        next: [`compare the data of all members: ${suggest`status --deep`}`, `then save another one: ${again}`],
      }),
    )
  if (copyWith !== undefined && uncopied !== undefined)
    problems.push(
      warningOn(host, {
        message: `copyWith could not copy the backup ${uncopied.name}`,
        next: `to copy it, and see why it fails: ${again}`,
      }),
    )
  return problems
}

/** An operation continues without a secret that it cannot read. `status` reads none, so this is not among the drift. */
function missingSecrets({ cluster, observed }: StatusFacts): Problem[] {
  const at = jobLayoutOf(cluster)
  return reachedHosts(observed).flatMap(([host, { files }]) => {
    const missing = Object.keys(cluster.backup?.secrets ?? {}).filter((name) => !files.has(`${at.secrets}/${name}`))
    if (missing.length === 0 || !files.has(at.settings)) return []
    return warningOn(host, {
      code: 'backup-secret-missing',
      message: `copyWith lacks these values of backup.secrets: ${missing.join(', ')}`,
      next: `to install them: ${suggest`up`}`,
    })
  })
}

/** The member stops if it cannot create its next log file. */
function fullDisks({ cluster, observed }: StatusFacts, listed: readonly ListedHost[]): Problem[] {
  const named = listed.filter(({ disk }) => disk?.isShared && disk.freeBytes < twoLogFiles).map(({ host }) => host)
  return reachedHosts(observed).flatMap(([host, on]) => {
    const { data, wal = data } = clusterOn(cluster, host).paths
    const full = [data, wal].find((path) => 1024 * (on.space.get(path)?.freeKiB ?? Infinity) < twoLogFiles)
    if (full === undefined || on.process === undefined || named.includes(host)) return []
    return warningOn(host, {
      message: `the member will stop if the disk of ${full} fills up: less than ${bytesText(twoLogFiles)} are free`,
    })
  })
}

const twoLogFiles = 128 * 2 ** 20

function futureDates({ directory }: Backup, { host, backups }: ListedHost): Problem[] {
  const misdated = backups.findLast(({ isFutureDated }) => isFutureDated)
  if (misdated === undefined) return []
  const path = `${directory}/${misdated.clusterId}/${misdated.name}.db`
  return [
    warningOn(host, {
      message: `the backup ${misdated.name} has a date in the future, so it does not count as a recent one`,
      next: [
        `check the clocks: ${suggest`exec -- date -u`}`,
        `once there is a newer backup, you can delete it: ${suggest`exec --sudo --on ${host} -- rm ${path}`}`,
      ],
    }),
  ]
}

function failedRuns(service: string, { host, failed }: ListedHost): Problem[] {
  const runs = [
    { what: 'backup', cause: failed.backup, again: words`backup now --on ${host}` },
    {
      what: 'restore test',
      cause: failed.test,
      again: words`exec --sudo --on ${host} -- systemctl start ${service}-backup-test`,
    },
  ]
  return runs.flatMap(({ what, cause, again }) =>
    cause === undefined
      ? []
      : warningOn(host, {
          message: `its last ${what} has failed: ${cause}`,
          next: `to try again: ${suggest`${again}`}`,
        }),
  )
}
