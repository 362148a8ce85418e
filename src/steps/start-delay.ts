import type { DesiredMember } from '#desired/state.ts'
import { checkAtStart, isOn, protectionSettings } from '#etcd/settings/protections.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'

/**
 * A shell line that delays the n-th member by n × 0.1 s. A new member asks each peer whether the cluster already
 * exists. If all start at the same instant, the peers listen but do not answer yet, and this costs a second.
 */
export function bootstrapDelay({ nodes }: Cluster, host: NodeName): string {
  return sleepLine(nodes.findIndex(({ name }) => name === host) / 10)
}

/**
 * A shell line that gives each earlier stopped member the time to load its data. etcd's check at start waits 7 s for
 * each peer that listens, but has not finished that check itself. A peer that does not run yet costs nothing.
 */
export function turnDelay({ node, environment }: DesiredMember, observed: ObservedState): string {
  if (!isOn(checkAtStart, protectionSettings(environment))) return ''
  const stopped = reachedHosts(observed).filter(([, { process, storedBytes }]) => !process && storedBytes !== undefined)
  const largestBytes = Math.max(0, ...stopped.map(([, { storedBytes = 0 }]) => storedBytes))
  const turnS = shortestTurnS + largestBytes / loadedBytesPerS
  return turnS > longestTurnS ? '' : sleepLine(turnS * stopped.findIndex(([name]) => name === node.name))
}

const shortestTurnS = 0.5
/** For small keys, which load most slowly. If a member needs longer, the others only wait as they would have anyway. */
const loadedBytesPerS = 40e6
/** Longer turns would save nothing. */
const longestTurnS = 5

function sleepLine(seconds: number): string {
  return seconds > 0 ? `sleep ${seconds.toFixed(1)}\n` : ''
}
