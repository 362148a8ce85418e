import { warningOf } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { warningOn, type Problem } from '#engine/problem.ts'
import { listingWarnings, newestBackupsFirst, type BackupHost, type ListedHost } from '#features/past/api.ts'
import type { Backup } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { reached, reachedHosts } from '#observe/state.ts'
import type { Severity, StatusFacts, StatusWarning } from '#session/status-section.ts'
import { bytesText } from '#ui/units.ts'
import { jobLayoutOf } from '../job/layout.ts'
import { backupObstacles } from '../obstacles.ts'
import { lowSpaceProblems } from '../stored/backup-space.ts'

/** The warnings of `status` about the backups on each host, and about the disks that they may share with the data. */
export function backupWarnings(facts: StatusFacts, backupHosts: readonly BackupHost[]): StatusWarning[] {
  const { cluster, clusterId } = facts
  const { backup, service } = cluster
  const listedHosts = backupHosts.filter((host) => 'backups' in host)
  // The hosts on which the backup job is installed. On the others, low disk space or a failed unit of the same name
  // says nothing about backups.
  const withJob = listedHosts.filter(({ host }) =>
    reached(facts.observed, host)?.files.has(jobLayoutOf(cluster).settings),
  )
  const onEachHost = (check: (backup: Backup, host: ListedHost) => Problem[], hosts = listedHosts): Problem[] =>
    backup === undefined ? [] : hosts.flatMap((host) => check(backup, host))
  const goodBackups = listedHosts
    .flatMap(({ backups }) => backups)
    .filter((one) => one.suspect === null && (clusterId === undefined || one.clusterId === clusterId))
  const failedRuns = (job: Job): Problem[] => withJob.flatMap((host) => failedRun(service.name, job, host))
  return [
    ...withSeverity('error', differingMembers(facts, listedHosts)),
    ...backupObstacles(cluster, facts.observed).map((obstacle) => ({ ...obstacle, severity: 'attention' as const })),
    ...withSeverity('attention', [
      ...listingWarnings(backupHosts.filter((host) => 'notListed' in host)),
      ...onEachHost(unwritableDirectory, withJob),
      ...withJob.flatMap((host) => stoppedTimers(facts, host)),
      ...onEachHost(lowSpaceProblems, withJob),
      ...onEachHost((desired, host) => suspectOrUncopied(desired, host, clusterId)),
      ...fullDisks(facts, withJob),
      ...missingSecrets(facts),
    ]),
    // A failed backup is only a note while a good backup exists and not all hosts fail: the job may succeed again
    // before that backup is too old. Likewise a failed restore test, if an earlier test has succeeded.
    ...withSeverity(
      goodBackups.length > 0 && failedRuns('backup').length < cluster.nodes.length ? 'note' : 'attention',
      failedRuns('backup'),
    ),
    ...withSeverity(goodBackups.some(({ tested }) => tested !== null) ? 'note' : 'attention', failedRuns('test')),
    // Unreadable or future-dated files are only notes: they do not count as recent backups, so they cannot hide a
    // missing one.
    ...withSeverity('note', [...listingWarnings(listedHosts), ...onEachHost(futureDates)]),
  ]
}

function withSeverity(severity: Severity, problems: readonly Problem[]): StatusWarning[] {
  return problems.map(({ error }) => ({ ...warningOf(error), severity }))
}

/**
 * The backup job also compares the members' data. Reports the members that differed in the last backup of any host,
 * unless the member was replaced since, or a later backup has confirmed its data.
 */
function differingMembers({ cluster, clusterId, observed }: StatusFacts, listed: readonly ListedHost[]): Problem[] {
  const latestFirst = listed
    .flatMap(({ backups }) => backups)
    .filter((backup) => backup.clusterId === clusterId && !backup.isFutureDated)
    .toSorted((one, other) => Date.parse(other.time) - Date.parse(one.time))
  const lastRuns = listed.flatMap(({ host }) => latestFirst.find((backup) => backup.host === host) ?? [])
  return cluster.nodes.flatMap(({ name }) => {
    const reportingBackup = latestFirst.find(
      (backup) => lastRuns.includes(backup) && backup.differingMembers?.includes(name),
    )
    if (reportingBackup === undefined) return []
    const isLater = (time = ''): boolean => Date.parse(time) > Date.parse(reportingBackup.time)
    const isConfirmed = latestFirst.some(
      ({ time, member, comparedWith }) =>
        isLater(time) && comparedWith !== null && [member, comparedWith].includes(name),
    )
    // `formedAt` is when the host got its member. If that is after the backup, the member was replaced.
    if (isConfirmed || isLater(reached(observed, name)?.formed?.formedAt)) return []
    return warningOn(name, {
      code: 'backup-found-difference',
      message: `its data differs from that of other members, as the backup ${reportingBackup.name} has found`,
      next: [
        `find the damaged member, and how to repair it: ${suggest`status --deep`}`,
        `after the repair, compare them again: ${suggest`backup now --on ${reportingBackup.host}`}`,
      ],
    })
  })
}

/**
 * Reports a newest backup that may have damaged data, and one that the user's `copyWith` command has failed to copy.
 */
function suspectOrUncopied(
  { copyWith }: Backup,
  { host, backups }: ListedHost,
  clusterId: string | undefined,
): Problem[] {
  const clusterBackups = newestBackupsFirst(backups).filter(
    (backup) => clusterId === undefined || backup.clusterId === clusterId,
  )
  const [newest] = clusterBackups
  // Until the first backup after a restore, the last one before it shows whether the copies work.
  const recent = clusterBackups.length > 0 ? clusterBackups : newestBackupsFirst(backups).slice(0, 1)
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

/**
 * Reports the `backup.secrets` that a host lacks, which happens if a command could not read one and skipped it. The
 * comparison of `status` with the inventory does not find these, as it reads no secrets.
 */
function missingSecrets({ cluster, observed }: StatusFacts): Problem[] {
  const layout = jobLayoutOf(cluster)
  return reachedHosts(observed).flatMap(([host, { files }]) => {
    const missing = Object.keys(cluster.backup?.secrets ?? {}).filter((name) => !files.has(`${layout.secrets}/${name}`))
    if (missing.length === 0 || !files.has(layout.settings)) return []
    return warningOn(host, {
      code: 'backup-secret-missing',
      message: `copyWith lacks these values of backup.secrets: ${missing.join(', ')}`,
      next: `to install them: ${suggest`up`}`,
    })
  })
}

/**
 * Warns of disks without room for two more files of the write-ahead log, because the member stops if it cannot create
 * the next one. A disk that also has the backups is reported by `lowSpaceProblems`.
 */
function fullDisks({ cluster, observed }: StatusFacts, listed: readonly ListedHost[]): Problem[] {
  const alreadyReported = listed
    .filter(({ disk }) => disk?.isShared && disk.freeBytes < twoLogFiles)
    .map(({ host }) => host)
  return reachedHosts(observed).flatMap(([host, hostState]) => {
    const { data, wal = data } = clusterOn(cluster, host).paths
    const full = [data, wal].find((path) => 1024 * (hostState.space.get(path)?.freeKiB ?? Infinity) < twoLogFiles)
    if (full === undefined || hostState.process === undefined || alreadyReported.includes(host)) return []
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

function unwritableDirectory({ directory }: Backup, { host, directory: state }: ListedHost): Problem[] {
  if (state === undefined) return []
  return [
    warningOn(host, {
      code: 'backup-not-set-up',
      message: `it cannot save backups, as ${directory} is ${state}`,
      next:
        state === 'missing'
          ? `mount its disk, or create it: ${suggest`exec --sudo --on ${host} -- mkdir -p -m 700 ${directory}`}`
          : `make it writable, or set another backup.directory and run: ${suggest`up`}`,
    }),
  ]
}

function stoppedTimers({ cluster, observed }: StatusFacts, { host, stoppedTimers: jobs = [] }: ListedHost): Problem[] {
  const timers = jobs
    .map((job) => `${cluster.service.name}-${job}.timer`)
    .filter((timer) => reached(observed, host)?.files.has(`/etc/systemd/system/${timer}`))
  if (timers.length === 0) return []
  return [
    warningOn(host, {
      code: 'backup-timer-stopped',
      message: `${timers.join(' and ')} ${timers.length === 1 ? 'is' : 'are'} stopped`,
      next: `to resume the backups: ${suggest`exec --sudo --on ${host} -- systemctl start ${timers}`}`,
    }),
  ]
}

type Job = keyof ListedHost['failed']

function failedRun(service: string, job: Job, { host, failed }: ListedHost): Problem[] {
  const cause = failed[job]
  if (cause === undefined) return []
  const again =
    job === 'backup'
      ? suggest`backup now --on ${host}`
      : suggest`exec --sudo --on ${host} -- systemctl start ${service}-backup-test`
  const what = job === 'backup' ? 'backup' : 'restore test'
  return [warningOn(host, { message: `its last ${what} has failed: ${cause}`, next: `to try again: ${again}` })]
}
