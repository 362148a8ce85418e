import { withFacts } from '#base/errors.ts'
import type { Problem } from '#engine/problem.ts'
import { quorumOf } from '#etcd/quorum.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { failedLinks, linkedVoters } from '#observe/network/failed-links.ts'
import type { ObservedState } from '#observe/state.ts'
import { failedLinkProblem } from '../peer-links.ts'

/**
 * Refuses to stop a healthy voter that could not join again. It may be healthy only through connections that were
 * opened before DNS failed or a firewall was changed. To rejoin, a follower needs a link with the leader, and the
 * leader needs links with a quorum.
 */
export function checkRejoin(cluster: Cluster, name: NodeName, observed: ObservedState): Problem | undefined {
  const all = linkedVoters(cluster, observed)
  const healthy = all.filter(({ health }) => health === 'healthy')
  if (healthy.every((voter) => voter.name !== name)) return undefined
  // A restart may well give the member the connections that it lacks.
  const failed = failedLinks(cluster, observed).filter(({ cause }) => cause !== 'no connection')
  const between = (from: NodeName, to: NodeName) => failed.find((link) => link.from === from && link.to === to)
  const others = healthy
    .filter((voter) => voter.name !== name)
    .map(({ name: other, leads }) => ({ leads, failure: between(name, other) ?? between(other, name) }))
  const cutOff = others.filter(({ failure }) => failure !== undefined)
  const hasQuorum = 1 + others.length - cutOff.length >= quorumOf(all.length)
  // If another member leads, only the link with it counts. Otherwise any failed link counts, if too few are left.
  const { failure } = others.find(({ leads }) => leads) ?? (hasQuorum ? undefined : cutOff[0]) ?? {}
  if (failure === undefined) return undefined
  const { error } = failedLinkProblem(cluster, failure, observed)
  return { error: withFacts(error, { message: `${name} could not join again after a stop: ${error.message}` }) }
}
