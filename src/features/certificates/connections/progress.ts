import { layoutOf } from '#deployed/layout.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { reached, reachedHosts, type ObservedState, type ReachedHost } from '#observe/state.ts'
import { revocationRecordOn } from '#steps/revocation-record.ts'
import { openConnections } from './sockets.ts'

/**
 * The state of a member's connections that may use a revoked certificate. The kernel does not know their certificates,
 * so each host records which connections were open at the revocation. `ended`: none is left. `unlisted`: some are open,
 * and the host has not recorded them yet. `open`: recorded ones remain. `undecided`: only some at the peer port remain,
 * which may be those of an unreachable member.
 */
export type ConnectionProgress = 'ended' | 'unlisted' | 'open' | 'undecided'

/**
 * The revoked serials that may still have connections to this member: those in the host's record and in `serials`,
 * except the ones recorded as closed.
 */
export function dueSerials(cluster: Cluster, hostState: ReachedHost, serials: readonly string[] = []): string[] {
  // Skip a member that another tool has set up.
  if (hostState.found !== undefined) return []
  const { due, ended } = revocationRecordOn(cluster, hostState)
  return [...new Set([...due, ...serials])].filter((serial) => !ended.includes(serial))
}

/** The hosts for which `progressOn` needs the sockets. */
export function hostsWithDueSerials(
  cluster: Cluster,
  observed: ObservedState,
  serials?: readonly string[],
): NodeName[] {
  return reachedHosts(observed).flatMap(([host, hostState]) =>
    dueSerials(cluster, hostState, serials).length > 0 ? host : [],
  )
}

/**
 * Whether connections from before the revocation are still open at this member. The host must already have the
 * revocation list. Connections that could not be read count as open.
 */
export function progressOn(
  cluster: Cluster,
  observed: ObservedState,
  host: NodeName,
  serials: readonly string[] = [],
): ConnectionProgress {
  const hostState = reached(observed, host)
  const due = hostState === undefined ? [] : dueSerials(cluster, hostState, serials)
  if (hostState === undefined || due.length === 0) return 'ended'
  const record = revocationRecordOn(cluster, hostState)
  const areSerialsRecorded = due.length === record.due.length
  const open = openConnections(observed, host)
  if (open?.length === 0) return 'ended'
  // The host has no list of the old connections yet. `open` is undefined if the sockets could not be read.
  if (!areSerialsRecorded || record.connections === undefined) {
    if (hasStartedSince(cluster, hostState, areSerialsRecorded)) return 'ended'
    return areSerialsRecorded && open === undefined ? 'open' : 'unlisted'
  }
  const listed = new Set(record.connections)
  const old = open?.filter(({ id }) => listed.has(id))
  if (old === undefined) return hasStartedSince(cluster, hostState, areSerialsRecorded) ? 'ended' : 'open'
  if (old.length === 0) return 'ended'
  const areAllReached = reachedHosts(observed).length === observed.hosts.size
  return areAllReached || old.some(({ isAtPeerPort }) => !isAtPeerPort) ? 'open' : 'undecided'
}

/**
 * Whether the process started after the host got the revocations, so that it has no older connection. The time of the
 * record counts too, as a later command may have rewritten the list.
 */
function hasStartedSince(
  cluster: Cluster,
  { files, process, clock }: ReachedHost,
  areSerialsRecorded: boolean,
): boolean {
  const { clientCrl, revocations } = layoutOf(cluster)
  const crlWrittenS = files.get(clientCrl)?.modifiedS ?? Infinity
  const recordWrittenS = (areSerialsRecorded ? files.get(revocations)?.modifiedS : undefined) ?? Infinity
  // Add a second, as the times of files are cut to whole seconds.
  return clock.hostMs / 1000 - (process?.upS ?? 0) >= Math.min(crlWrittenS + 1, recordWrittenS + listFollowsWithinS)
}

/** The longest time from writing the record to installing the list, which the same command does next. */
const listFollowsWithinS = 60
