import { isAtQuota, nearlyFull, notableBytes, quotaOf } from '#etcd/quota.ts'
import { atLeast } from '#etcd/releases/versions.ts'
import type { NodeName } from '#inventory/model.ts'
import { activeAlarms } from '#observe/active-alarms.ts'
import { isHealthy, stopOrderOf } from '#observe/members.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import { bytesText } from '#ui/units.ts'

/** The database of a running member. */
export interface MemberDatabase {
  name: NodeName
  version: string
  sizeBytes: number
  /** The part of the file that is not free pages. Undefined in etcd 3.3. */
  inUseBytes: number | undefined
  /** Infinite if the quota is switched off. */
  quotaBytes: number
  /** Absent with etcd's default. */
  maxRequestBytes?: number
}

/** The databases of all members that answer, the leader's last. */
export function databasesOf(observed: ObservedState): MemberDatabase[] {
  return reachedHosts(observed)
    .toSorted(([, a], [, b]) => stopOrderOf(a) - stopOrderOf(b))
    .flatMap(([name, { etcd, process }]) => {
      if (etcd?.status === undefined) return []
      const { version, dbSizeBytes, dbSizeInUseBytes } = etcd.status
      const quotaBytes = quotaOf(process?.environment['ETCD_QUOTA_BACKEND_BYTES']) ?? Infinity
      const maxRequestBytes = Number(process?.environment['ETCD_MAX_REQUEST_BYTES'])
      const sizes = { sizeBytes: dbSizeBytes, inUseBytes: dbSizeInUseBytes, quotaBytes }
      return [{ name, version, ...sizes, ...(maxRequestBytes > 0 && { maxRequestBytes }) }]
    })
}

/** Leaves out unhealthy members: they may have missed the compaction, and would not come back from a restart. */
export function healthyDatabases(observed: ObservedState): MemberDatabase[] {
  return databasesOf(observed).filter(({ name }) => isHealthy(reached(observed, name)))
}

export function isOutOfSpace(observed: ObservedState): boolean {
  return activeAlarms(observed).some(({ kind }) => kind === 'NOSPACE')
}

/** Whether so little of the quota is left that the alarm NOSPACE would soon return. */
export function isFull(database: MemberDatabase): boolean {
  return isAtQuota(database.sizeBytes, database.quotaBytes)
}

/**
 * Whether a few small writes could raise the alarm NOSPACE again. Each write copies a whole page of the file, which can
 * hold four values of the largest size, and the old copies stay in use for two more commits: twelve values in all.
 */
export function isTight(database: MemberDatabase): boolean {
  const { sizeBytes, quotaBytes, maxRequestBytes = defaultMaxRequestBytes } = database
  return isFull(database) || quotaBytes - sizeBytes < Math.min(12 * maxRequestBytes, quotaBytes / 2)
}

/** Whether a defragmentation is worth the member's downtime. etcd reuses free space even without one. */
export function defragPays(database: MemberDatabase): boolean {
  // Before 3.5, only a write updates the part in use, and a full cluster accepts none.
  if (isFull(database) && !atLeast(database.version, '3.5')) return true
  return hasMuchFree({ ...database, inUseBytes: database.inUseBytes ?? 0 })
}

const defaultMaxRequestBytes = 1.5 * 2 ** 20

export function hasMuchFree(database: MemberDatabase): boolean {
  const { sizeBytes, inUseBytes = sizeBytes } = database
  return sizeBytes - inUseBytes >= minGainBytes(database)
}

/** Explains why `space --reclaim` has left the file at its size. */
export function whyNotSmaller(database: MemberDatabase): string {
  const { sizeBytes, inUseBytes } = database
  if (defragPays(database)) return 'it has not become smaller'
  const gain = inUseBytes === undefined ? `at most ${bytesText(sizeBytes)}` : bytesText(sizeBytes - inUseBytes)
  return `a defragmentation would gain ${gain}, below the limit of ${bytesText(minGainBytes(database))}; etcd reuses free space`
}

/** The least gain that justifies a defragmentation: at least a fifth of the file, but less if the quota is near. */
function minGainBytes({ sizeBytes, quotaBytes }: MemberDatabase): number {
  const notable = notableBytes(quotaBytes)
  return sizeBytes >= nearlyFull * quotaBytes ? notable / 2 : Math.max(notable, sizeBytes / 5)
}
