import { exitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { errorOn, refusalOn, warningOn, type Problem } from '#engine/problem.ts'
import { nearlyFull, quotaOf } from '#etcd/quota.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { activeAlarms } from '#observe/active-alarms.ts'
import { isStopped, neededBytes, currentQuota } from '#observe/data/stored-database.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'

/**
 * Finds members whose database is larger than the quota that the inventory sets, or nearly so. One such member stops
 * the writes of the whole cluster. It still counts as healthy, so a rolling restart would not stop at it, and would
 * give the small quota to all members.
 */
export function quotaProblems(cluster: Cluster, observed: ObservedState): Problem[] {
  const sizes = reachedHosts(observed).flatMap(([, { etcd }]) => etcd?.status?.dbSizeBytes ?? [])
  const quotas = reachedHosts(observed).flatMap(([, hostState]) => currentQuota(cluster, hostState) ?? [])
  const findings = cluster.nodes.flatMap((node) => {
    const hostState = reached(observed, node.name)
    const desired = desiredQuota(node)
    if (hostState === undefined || desired === undefined) return []
    // A member that does not run has about the same data as the others, and a new member gets theirs.
    const size = hostState.etcd?.status?.dbSizeBytes ?? Math.max(0, ...sizes)
    const verdict = size >= desired ? 'too small' : size >= nearlyFull * desired ? 'nearly full' : 'enough'
    if (verdict === 'enough') return []
    // If the present quota is no larger, this run makes nothing worse, and repairs, such as a new member, must stay
    // possible.
    const isCausedByThisRun =
      verdict === 'too small' && desired < (currentQuota(cluster, hostState) ?? Math.min(...quotas))
    return [{ name: node.name, verdict, isCausedByThisRun, size, desired, isSet: isQuotaSet(node) }]
  })
  const alike = Map.groupBy(findings, ({ verdict, isCausedByThisRun, desired }) =>
    JSON.stringify([verdict, isCausedByThisRun, desired]),
  )
  return [...alike.values()].flatMap((same) => {
    const [first] = same
    if (first === undefined) return []
    const { verdict, isCausedByThisRun, desired, isSet } = first
    const hosts = same.map(({ name }) => name).join(', ')
    const quota = quotaText(desired, isSet)
    const next = freeSpaceAdvice()
    // The message omits the size, which grows during a run: each new text would be another warning.
    if (verdict === 'nearly full')
      return [warningOn(hosts, { message: `the database takes more than 80 % of ${quota}`, next })]
    const size = mebibytes(Math.max(...same.map((each) => each.size)))
    const message = `the database has ${size} MiB, more than ${quota}, so the cluster would reject all writes`
    const facts = { code: 'quota-too-small', message, next }
    return [isCausedByThisRun ? errorOn(hosts, { ...facts, exitCode: exitCode.refused }) : warningOn(hosts, facts)]
  })
}

/**
 * Finds stopped members that have missed an increase of the quota. If they started with their current files, the whole
 * cluster would reject writes.
 */
export function writtenQuotaProblems(cluster: Cluster, observed: ObservedState): Problem[] {
  const needed = neededBytes(observed)
  if (needed === undefined || activeAlarms(observed).length > 0) return []
  return reachedHosts(observed).flatMap(([host, hostState]) => {
    const quota = currentQuota(cluster, hostState) ?? Infinity
    if (!isStopped(hostState) || needed < quota) return []
    return refusalOn(host, {
      code: 'quota-too-small',
      message: `the database has ${mebibytes(needed)} MiB, but this member would start with a quota of ${Math.floor(quota / 2 ** 20)} MiB, so the cluster would reject all writes`,
      tried: 'read the files that etcd starts with',
      next: `start it with the ${setting} of the inventory: ${suggest`up`}`,
    })
  })
}

/** Nodes that would reject writes after the restore of a snapshot of this size, and the text for their quota. */
export function quotaBelow(cluster: Cluster, sizeBytes: number): { names: string[]; quota: string } | undefined {
  const tooSmall = cluster.nodes.filter((node) => sizeBytes >= (desiredQuota(node) ?? Infinity))
  const [first] = tooSmall
  if (first === undefined) return undefined
  return { names: tooSmall.map(({ name }) => name), quota: quotaText(desiredQuota(first) ?? 0, isQuotaSet(first)) }
}

/** Rounded up: a database that is just above the quota must not look smaller. */
export function mebibytes(bytes: number): number {
  return Math.ceil(bytes / 2 ** 20)
}

const setting = 'quota-backend-bytes'

function freeSpaceAdvice(): string[] {
  return [
    `set a larger ${setting} in the inventory's settings (at most 8GiB)`,
    `or make the database smaller: ${suggest`space --reclaim`}`,
  ]
}

function desiredQuota({ settings }: Node): number | undefined {
  return quotaOf(settings[setting])
}

function isQuotaSet({ settings }: Node): boolean {
  return Number(settings[setting] ?? 0) !== 0
}

function quotaText(bytes: number, isSet: boolean): string {
  const size = `${Math.floor(bytes / 2 ** 20)} MiB`
  return isSet ? `the quota of ${size} in the inventory` : `etcd's default quota of ${size}, as the inventory sets none`
}
