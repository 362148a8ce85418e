import * as z from 'zod'

import { refusedError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { needsDowngrade, needsFreshSnapshots } from '#etcd/releases/upgrade-rules.ts'
import { atLeast, compareVersions, minorSeries, sameSeries } from '#etcd/releases/versions.ts'
import type { Cluster } from '#inventory/model.ts'
import { withoutHeld } from '#observe/holds.ts'
import { pushedVersion } from '#observe/pushed-binaries.ts'
import { reached, reachedHosts, type ReachedHost, type ObservedState } from '#observe/state.ts'
import { argumentsReader } from '#session/operation/arguments.ts'

/**
 * The releases between which an upgrade or a downgrade leads. It is saved in the operation record, to resume from.
 *
 * There are two ways back to the previous minor version (a "series"). A rollback reverses an unfinished upgrade, while
 * a member still runs the old version. A downgrade is etcd's own procedure, for a cluster that has left that version.
 */
export interface UpgradePath {
  /** The oldest release that a member runs; for a downgrade, the higher one. */
  from: string
  to: string
  /**
   * Raft index up to which the next minor version may be unable to read the log. Each member must first take a raft
   * snapshot past it.
   */
  past?: bigint
  /**
   * Set if the operation began as a downgrade to the previous minor version, not as the rollback of an upgrade. It
   * becomes `cancelled` if the user then goes back to the higher version.
   */
  downgrade?: 'begun' | 'cancelled'
}

/** Returns the path to the version in the inventory, or undefined if every member runs it. */
export function upgradePathTo(cluster: Cluster, observed: ObservedState): UpgradePath | undefined {
  const to = cluster.version
  // A held member gets the release before it starts.
  const releases = reachedHosts(withoutHeld(cluster, observed)).flatMap(
    ([, hostState]) => releaseOf(cluster, hostState) ?? [],
  )
  const [from = to] = releases.toSorted(compareVersions)
  if (releases.every((each) => each === to)) return undefined
  const releaseToDowngrade = releases.find((each) => needsDowngrade(each, to))
  if (releaseToDowngrade !== undefined) return { from: releaseToDowngrade, to, downgrade: 'begun' }
  return { from, to, ...(needsFreshSnapshots(from, to) ? { past: highestRaftIndex(observed) } : {}) }
}

/**
 * Changes the target of an unfinished upgrade to the version in the inventory: another patch release, or back to the
 * previous minor version. Returns undefined if etcd does not support this.
 */
export function retargetedUpgradePath(
  upgradePath: UpgradePath,
  cluster: Cluster,
  observed: ObservedState,
): UpgradePath | undefined {
  const to = cluster.version
  if (!sameSeries(to, upgradePath.to) && !(sameSeries(to, upgradePath.from) && mayGoBack(upgradePath, observed)))
    return undefined
  if (upgradePath.downgrade !== undefined) {
    // Cancelling a downgrade needs no raft snapshots, because the higher release has already run on these logs.
    const from = sameSeries(to, upgradePath.to) ? upgradePath.from : upgradePath.to
    return { from, to, downgrade: needsDowngrade(from, to) ? 'begun' : 'cancelled' }
  }
  // If the target keeps its minor version, the recorded raft index is still right. Otherwise read it again.
  const { past } = sameSeries(to, upgradePath.to) ? upgradePath : (upgradePathTo(cluster, observed) ?? {})
  return {
    from: to === upgradePath.from ? upgradePath.to : upgradePath.from,
    to,
    ...(past === undefined ? {} : { past }),
  }
}

/**
 * Returns the record to resume, which changes only for a rollback that is no longer possible. Once the last member with
 * the old release is removed, etcd raises the cluster's version. Then the rollback becomes a downgrade, or is refused.
 */
export function recordToResume(cluster: Cluster, recorded: OperationRecord, observed: ObservedState): OperationRecord {
  const { from, to, downgrade } = recordedUpgradePath(recorded)
  const isRollback = downgrade === undefined && !atLeast(to, minorSeries(from))
  const releases = cluster.nodes
    .map(({ name }) => reached(observed, name))
    .map((hostState) => hostState && releaseOf(cluster, hostState))
  // A member whose release is unknown may still run the old one.
  if (!isRollback || releases.some((release) => release === undefined || sameSeries(release, to))) return recorded
  if (needsDowngrade(from, to)) return { ...recorded, args: upgradePathArguments({ from, to, downgrade: 'begun' }) }
  throw refusedError({
    code: 'cannot-resume',
    message: `the rollback to ${to} cannot resume: no member runs etcd ${minorSeries(to)} any more`,
    tried: 'read the release of each member',
    next: `end the operation with the release that the members run: ${suggest`upgrade ${from}`}`,
  })
}

/**
 * Whether a rollback is possible: the data keeps the previous minor version's format while any member runs that
 * version. Only members that answer count.
 */
function mayGoBack({ from }: UpgradePath, observed: ObservedState): boolean {
  return reachedHosts(observed).some(
    ([, { etcd }]) => etcd?.status !== undefined && sameSeries(etcd.status.version, from),
  )
}

const upgradeArgs = argumentsReader({
  from: z.string(),
  to: z.string(),
  past: z.string().regex(/^\d+$/),
  downgrade: z.literal(['begun', 'cancelled']),
})

export function recordedUpgradePath(record: Pick<OperationRecord, 'args'>): UpgradePath {
  const { from = '', to = '', past, downgrade } = upgradeArgs(record)
  return { from, to, ...(past !== undefined && { past: BigInt(past) }), ...(downgrade && { downgrade }) }
}

/** Converts an upgrade to the arguments of its operation record. */
export function upgradePathArguments({ past, ...upgradePath }: UpgradePath): OperationRecord['args'] {
  return { ...upgradePath, ...(past === undefined ? {} : { past: String(past) }) }
}

function highestRaftIndex(observed: ObservedState): bigint {
  const indexes = reachedHosts(observed).map(([, hostState]) => hostState.etcd?.status?.raftIndex ?? 0n)
  return indexes.reduce((highest, each) => (each > highest ? each : highest), 0n)
}

/** Returns the release that a member runs, or else the installed one. */
export function releaseOf(cluster: Cluster, hostState: ReachedHost): string | undefined {
  return hostState.etcd?.status?.version ?? hostState.upgrade?.installed ?? pushedVersion(cluster, hostState)
}
