import { DeployError } from '#base/errors.ts'
import type { Problem } from '#engine/problem.ts'
import { quorumOf } from '#etcd/quorum.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { failedLinks, linkedVoters } from '#observe/network/broken-links.ts'
import type { ObservedState } from '#observe/state.ts'
import { peerNameProblems } from '../addresses/peer-names.ts'
import { failedLinkProblem } from '../peer-links.ts'

/**
 * Refuses to stop a healthy voter that could not join again. It may only live on connections that were opened before
 * the DNS failed, or before a firewall was changed. It needs a link with the leader, or as the leader with a quorum.
 */
export function checkRejoin(cluster: Cluster, name: NodeName, observed: ObservedState): Problem | undefined {
  const all = linkedVoters(cluster, observed)
  const healthy = all.filter(({ health }) => health === 'healthy')
  if (healthy.every((voter) => voter.name !== name)) return undefined
  // A restart may well repair a link that is only unused.
  const failed = failedLinks(cluster, observed).filter(({ cause }) => cause !== 'unused')
  const problemsOf = (from: NodeName, to: NodeName): Problem[] => [
    ...peerNameProblems(cluster, { from, to }, observed),
    ...failed.flatMap((link) =>
      link.from === from && link.to === to ? failedLinkProblem(cluster, link, observed) : [],
    ),
  ]
  const others = healthy
    .filter((voter) => voter.name !== name)
    .map(({ name: other, leads }) => ({ leads, problem: [...problemsOf(name, other), ...problemsOf(other, name)][0] }))
  const leader = others.find(({ leads }) => leads)
  const hasQuorum = 1 + others.filter(({ problem }) => problem === undefined).length >= quorumOf(all.length)
  const problem = (leader ?? (hasQuorum ? undefined : others.find((other) => other.problem !== undefined)))?.problem
  if (problem === undefined) return undefined
  const { code, host, message, tried, answered, next, exitCode } = problem.error
  const explained = `${name} could not join again after a stop: ${message}`
  return { error: new DeployError({ code, host, message: explained, tried, answered, next, exitCode }) }
}
