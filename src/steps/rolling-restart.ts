import { describeDifferences, runsAsDesired } from '#desired/compare-process.ts'
import { diffOf, differing, withInstalled, type DesiredFile } from '#desired/file.ts'
import { startFiles, type DesiredMember, type DesiredState, type EtcdChange, type EtcdStep } from '#desired/state.ts'
import { isHealthy, isLeader, memberArguments, successorsOf, turnOf } from '#observe/members.ts'
import { undialable } from '#observe/network/failed-links.ts'
import { namedAddresses, peersToReach, reachesPeers } from '#observe/network/peer-connections.ts'
import { othersHaveQuorum } from '#observe/quorum-of-others.ts'
import { reachedHosts, withHost, type ReachedHost, type ObservedState } from '#observe/state.ts'
import { restartMember } from './scripts/start-and-restart.ts'
import { memberFailure, memberState } from './scripts/startup-failure.ts'
import { healthyAfterStart } from './start.ts'

/** A restart of members whose process differs from the desired state, with new files. */
export const whereItDiffers: Pick<Restart, 'replaces' | 'reasonFor'> = {
  replaces: startFiles,
  reasonFor: (member, on) =>
    on.process === undefined || runsAsDesired(on.process, member) ? undefined : describeDifferences(on.process, member),
}

/** Restarts such members one at a time: unhealthy members first, the leader last. */
export const rollingRestart: EtcdStep = {
  ...restartStep({ name: 'rolling restart', ...whereItDiffers }),
  inputs: { settings: 'restarted' },
}

/** Restarts all members that were started before `sinceMs`, a time of the controller's clock. */
export function restartAll(sinceMs: number): EtcdStep {
  return restartStep({
    name: 'restart',
    replaces: () => [],
    reasonFor: (_, on) => {
      if (on.process === undefined) return undefined
      return on.clock.latestMs - on.process.upS * 1000 < sinceMs ? 'requested by this command' : undefined
    },
  })
}

export interface Restart {
  name: string
  replaces(member: DesiredMember, on: ReachedHost): DesiredFile[]
  reasonFor(member: DesiredMember, on: ReachedHost, desired: DesiredState, observed: ObservedState): string | undefined
  /** Whether others cannot reach this member until it has restarted. */
  isUrgent?(member: DesiredMember, desired: DesiredState, observed: ObservedState): boolean
  /** Extends the change, so that the same command on the host does more. */
  alter?(change: EtcdChange, member: DesiredMember, desired: DesiredState, observed: ObservedState): EtcdChange
}

export function restartStep(restart: Restart): EtcdStep {
  return {
    name: restart.name,
    next: (desired, observed) =>
      reachedHosts(observed)
        .flatMap(([host, on]) => {
          const member = desired.members.get(host)
          const why = member && restart.reasonFor(member, on, desired, observed)
          if (member === undefined || why === undefined) return []
          // A member without connections to its peers comes first. Otherwise each rerun would disconnect one more
          // member.
          const at = reachesPeers(desired.cluster, observed, host) ? turnOf(on) : 0
          // A member may lack connections only because an urgent one cannot be reached.
          const isUrgent = restart.isUrgent?.(member, desired, observed) === true
          // Without quorum, no member is healthy, and only the start of a stopped one can help.
          if (!isHealthy(on)) return [{ member, on, why, at: on.process === undefined ? -3 : -2 }]
          return [{ member, on, why, at: isUrgent ? -1 : at }]
        })
        .toSorted((one, other) => one.at - other.at)
        .map(({ member, on, why }) => {
          const replaced = differing(on, restart.replaces(member, on))
          const change = restartChange(desired, observed, member, on, { why, replaced })
          return restart.alter?.(change, member, desired, observed) ?? change
        }),
  }
}

function restartChange(
  { cluster }: DesiredState,
  observed: ObservedState,
  member: DesiredMember,
  on: ReachedHost,
  { why, replaced }: { why: string; replaced: DesiredFile[] },
): EtcdChange {
  const host = member.node.name
  const diff = diffOf(on, replaced)
  const transferee = isLeader(on) ? (successorsOf(observed, host) ?? '') : ''
  return {
    host,
    what: 'restart the member',
    why,
    ...(diff === '' ? {} : { diff }),
    takesDown: host,
    script: {
      text: restartMember,
      args: [
        transferee,
        replaced.map((file) => file.path).join(' '),
        ...memberArguments(cluster, member.node),
        peersToReach(observed, host, undialable(cluster, host, observed)),
        namedAddresses(cluster, on),
      ],
      files: replaced,
    },
    timeoutMs: 2 * member.node.timeouts.startMs + 120_000,
    stateOf: memberState,
    explain: memberFailure(cluster, member.node, 'restart the member', othersHaveQuorum(cluster, host, observed)),
    predict: (before) =>
      withHost(before, host, (now) => ({
        ...healthyAfterStart(now, member),
        files: withInstalled(now, replaced),
        clock: { ...now.clock, latestMs: Number.MAX_SAFE_INTEGER },
      })),
  }
}
