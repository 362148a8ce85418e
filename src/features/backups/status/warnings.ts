import { warningOf } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { warningOn, type Problem } from '#engine/problem.ts'
import { listingWarnings, newestFirst, type BackupHost, type ListedHost } from '#features/past/api.ts'
import type { Backup } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { reached, reachedHosts } from '#observe/state.ts'
import type { Severity, StatusFacts, StatusWarning } from '#session/status-section.ts'
import { bytesText } from '#ui/units.ts'
import { jobLayoutOf } from '../job/layout.ts'
import { backupObstacles } from '../obstacles.ts'
import { lowSpaceProblems } from '../stored/backup-space.ts'

/** The problems of the backups on each host, and of the disks that they may share with the data. */
export function backupWarnings(facts: StatusFacts, backupHosts: readonly BackupHost[]): StatusWarning[] {
  const { cluster, clusterId } = facts
  const { backup, service } = cluster
  const listed = backupHosts.filter((host) => 'backups' in host)
  // Before `up` or `adopt` has installed the job, neither the space nor a unit with its name says anything about it.
  const withJob = listed.filter(({ host }) => reached(facts.observed, host)?.files.has(jobLayoutOf(cluster).settings))
  const each = (check: (backup: Backup, host: ListedHost) => Problem[], hosts = listed): Problem[] =>
    backup === undefined ? [] : hosts.flatMap((host) => check(backup, host))
  const good = listed
    .flatMap(({ backups }) => backups)
    .filter((one) => one.suspect === null && (clusterId === undefined || one.clusterId === clusterId))
  const failed = (job: Job): Problem[] => withJob.flatMap((host) => failedRun(service.name, job, host))
  return [
    ...rated('error', differingMembers(facts, listed)),
    ...backupObstacles(cluster, facts.observed).map((obstacle) => ({ ...obstacle, severity: 'attention' as const })),
    ...rated('attention', [
      ...listingWarnings(backupHosts.filter((host) => 'notListed' in host)),
      ...each(unwritableDirectory, withJob),
      ...withJob.flatMap((host) => stoppedTimers(facts, host)),
      ...each(lowSpaceProblems, withJob),
      ...each((desired, host) => unusable(desired, host, clusterId)),
      ...fullDisks(facts, withJob),
      ...missingSecrets(facts),
    ]),
    // A job that has worked may succeed again, or on another host, before its last result is too old.
    ...rated(
      good.length > 0 && failed('backup').length < cluster.nodes.length ? 'note' : 'attention',
      failed('backup'),
    ),
    ...rated(good.some(({ tested }) => tested !== null) ? 'note' : 'attention', failed('test')),
    // These files do not count as recent backups, so they cannot hide that one is missing.
    ...rated('note', [...listingWarnings(listed), ...each(futureDates)]),
  ]
}

function rated(severity: Severity, problems: readonly Problem[]): StatusWarning[] {
  return problems.map(({ error }) => ({ ...warningOf(error), severity }))
}

/** The last run of each host counts, unless the member was replaced since, or a later backup has confirmed its data. */
function differingMembers({ cluster, clusterId, observed }: StatusFacts, listed: readonly ListedHost[]): Problem[] {
  const latestFirst = listed
    .flatMap(({ backups }) => backups)
    .filter((backup) => backup.clusterId === clusterId && !backup.isFutureDated)
    .toSorted((one, other) => Date.parse(other.time) - Date.parse(one.time))
  const lastRuns = listed.flatMap(({ host }) => latestFirst.find((backup) => backup.host === host) ?? [])
  return cluster.nodes.flatMap(({ name }) => {
    const proof = latestFirst.find((backup) => lastRuns.includes(backup) && backup.differingMembers?.includes(name))
    if (proof === undefined) return []
    const isLater = (time = ''): boolean => Date.parse(time) > Date.parse(proof.time)
    const isConfirmed = latestFirst.some(
      ({ time, member, comparedWith }) =>
        isLater(time) && comparedWith !== null && [member, comparedWith].includes(name),
    )
    if (isConfirmed || isLater(reached(observed, name)?.formed?.formedAt)) return []
    return warningOn(name, {
      code: 'backup-found-difference',
      message: `its data differs from that of other members, as the backup ${proof.name} has found`,
      next: [
        `find the damaged member, and how to repair it: ${suggest`status --deep`}`,
        `after the repair, compare them again: ${suggest`backup now --on ${proof.host}`}`,
      ],
    })
  })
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
