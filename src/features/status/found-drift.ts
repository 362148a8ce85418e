import { suggest } from '#base/suggest.ts'
import { starterText } from '#etcd/found-member.ts'
import type { Cluster } from '#inventory/model.ts'
import { checkOutsideUnit } from '#observe/foreign/own-process.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import type { ObservedDrift } from './drift.ts'

/**
 * Replaces the drift if a member runs outside our unit, as `up` does not change such members. Either somebody has
 * started ours by hand, or another tool has set it up.
 */
export function driftOfFound(cluster: Cluster, observed: ObservedState): ObservedDrift | undefined {
  const found = reachedHosts(observed).flatMap(([name, host]) => (host.found ? [{ name, host, ...host.found }] : []))
  if (found.length === 0) return undefined
  const refused = found.flatMap(({ name, host, pid }) => checkOutsideUnit(cluster, name, host, pid))
  if (refused.length > 0) return { kind: 'seen', changes: [], refused: refused.map(({ error }) => error) }
  const starters = found.map(({ name, starter }) => `${name} runs ${starterText(starter)}`)
  return { kind: 'not-seen', why: `${starters.join(', ')}; to convert the members: ${suggest`adopt --convert`}` }
}
