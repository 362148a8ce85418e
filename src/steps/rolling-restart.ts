import { describeDifferences, runsAsDesired } from '#desired/compare-process.ts'
import { filesDiff, differing, withInstalled, type DesiredFile } from '#desired/file.ts'
import { startFiles, type DesiredMember, type DesiredState, type EtcdChange, type EtcdStep } from '#desired/state.ts'
import { isHealthy, isLeader, memberArguments, successorsOf, stopOrderOf } from '#observe/members.ts'
import { undialable } from '#observe/network/failed-links.ts'
import { certificateAddressPattern, peersToReach, reachesPeers } from '#observe/network/peer-connections.ts'
import { othersHaveQuorum } from '#observe/quorum-of-others.ts'
import { renumberings, renumberingText } from '#observe/renumbered.ts'
import { reachedHosts, withHost, type ReachedHost, type ObservedState } from '#observe/state.ts'
import { reasonWithDependents } from './dependents.ts'
import { withRenumberedFiles } from './renumber-files.ts'
import { restartMember } from './scripts/start-and-restart.ts'
import { memberFailure, memberState } from './scripts/startup-failure.ts'
import { healthyAfterStart } from './start.ts'

/**
 * The usual rule for restarts: a member restarts if its process differs from the desired state, and gets its new
 * environment file and unit at that restart.
 */
export const restartIfOutdated: Pick<RestartRule, 'replaces' | 'reasonFor'> = {
  replaces: startFiles,
  reasonFor: (member, hostState) =>
    hostState.process === undefined || runsAsDesired(hostState.process, member)
      ? undefined
      : describeDifferences(hostState.process, member),
}

/**
 * Restarts the members whose process differs from the desired state, one at a time: unhealthy members first, the leader
 * last.
 */
export const rollingRestart: EtcdStep = {
  ...restartStep({
    name: 'rolling restart',
    ...restartIfOutdated,
    reasonFor: (member, hostState, ...rest) =>
      restartIfOutdated.reasonFor(member, hostState, ...rest) ??
      (renumberingText(renumberings(hostState)) || undefined),
    renumbersFiles: true,
  }),
  inputs: { settings: 'restarted' },
}

/** Restarts all members that were started before `sinceMs`, a time of the controller's clock. */
export function restartAll(sinceMs: number): EtcdStep {
  return restartStep({
    name: 'restart',
    replaces: () => [],
    reasonFor: (_, hostState) => {
      if (hostState.process === undefined) return undefined
      // Compute the start of the process from its uptime, which the host reported no later than `latestMs` on the
      // controller's clock.
      return hostState.clock.latestMs - hostState.process.upS * 1000 < sinceMs ? 'requested by this command' : undefined
    },
  })
}

/** Decides which members a rolling restart includes, and which files they get. */
export interface RestartRule {
  name: string
  /** The files to install at the restart. */
  replaces(member: DesiredMember, hostState: ReachedHost): DesiredFile[]
  /** Why the member must restart, or undefined if it need not. */
  reasonFor(
    member: DesiredMember,
    hostState: ReachedHost,
    desired: DesiredState,
    observed: ObservedState,
  ): string | undefined
  /** Whether others cannot reach this member until it has restarted. */
  isUrgent?(member: DesiredMember, desired: DesiredState, observed: ObservedState): boolean
  /** The restart gives a member's files the new IDs of its account. Otherwise such a member is not restarted. */
  renumbersFiles?: true
  /** Adapts the restart of a member, for example so that its script also installs new binaries. */
  alter?(change: EtcdChange, member: DesiredMember, desired: DesiredState, observed: ObservedState): EtcdChange
}

/**
 * Members restart in the order of their ranks, the lowest first:
 * - `stopped`, then `unhealthy`: without quorum no member is healthy, and only starting a stopped one can help.
 * - `urgent`: the others may lack connections only because they cannot reach this member.
 * - `disconnected` from its peers: if a connected member came first, each rerun could disconnect one more.
 * - The healthy followers and then the leader, to which `stopOrderOf` gives 1 and 2.
 */
const ranks = { stopped: -3, unhealthy: -2, urgent: -1, disconnected: 0 }

/** Builds a step that restarts the members that the rule selects. The engine applies one restart at a time. */
export function restartStep(restart: RestartRule): EtcdStep {
  return {
    name: restart.name,
    next: (desired, observed) =>
      reachedHosts(observed)
        .flatMap(([host, hostState]) => {
          const member = desired.members.get(host)
          const why = member && restart.reasonFor(member, hostState, desired, observed)
          if (member === undefined || why === undefined) return []
          const usualRank = reachesPeers(desired.cluster, observed, host) ? stopOrderOf(hostState) : ranks.disconnected
          const isUrgent = restart.isUrgent?.(member, desired, observed) === true
          if (!isHealthy(hostState))
            return [{ member, hostState, why, rank: hostState.process === undefined ? ranks.stopped : ranks.unhealthy }]
          return [{ member, hostState, why, rank: isUrgent ? ranks.urgent : usualRank }]
        })
        .toSorted((one, other) => one.rank - other.rank)
        .map(({ member, hostState, why }) => {
          const replaced = differing(hostState, restart.replaces(member, hostState))
          const change = restartChange(desired, observed, member, hostState, { why, replaced })
          const altered = restart.alter?.(change, member, desired, observed) ?? change
          return restart.renumbersFiles ? withRenumberedFiles(altered, desired.cluster, observed) : altered
        }),
  }
}

function restartChange(
  { cluster }: DesiredState,
  observed: ObservedState,
  member: DesiredMember,
  hostState: ReachedHost,
  { why, replaced }: { why: string; replaced: DesiredFile[] },
): EtcdChange {
  const host = member.node.name
  const diff = filesDiff(hostState, replaced)
  // The members that may take over the leadership, or '' if there is nothing to transfer.
  const transferee = isLeader(hostState) ? (successorsOf(cluster, observed, host) ?? '') : ''
  return {
    host,
    what: 'restart the member',
    why: reasonWithDependents(why, 'restart', hostState),
    ...(diff === '' ? {} : { diff }),
    takesDown: host,
    script: {
      text: restartMember,
      args: [
        transferee,
        replaced.map((file) => file.path).join(' '),
        ...memberArguments(cluster, member.node),
        // The script checks that the restarted member connects to these peers; those that it cannot dial anyway are
        // left out. If that fails, the pattern shows whether it connects from an address that its certificate lacks.
        peersToReach(observed, host, undialable(cluster, host, observed)),
        certificateAddressPattern(cluster, hostState),
      ],
      files: replaced,
    },
    timeoutMs: 2 * member.node.timeouts.startMs + 120_000,
    stateOf: memberState,
    explain: memberFailure(cluster, member.node, 'restart the member', othersHaveQuorum(cluster, host, observed)),
    predict: (before) =>
      withHost(before, host, (current) => ({
        ...healthyAfterStart(current, member),
        files: withInstalled(current, replaced),
        // Predict a start after any possible `sinceMs`, so that `restartAll` does not plan this restart again.
        clock: { ...current.clock, latestMs: Number.MAX_SAFE_INTEGER },
      })),
  }
}
