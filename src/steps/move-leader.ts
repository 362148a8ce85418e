import { shellFile } from '#base/shell-file.ts'
import type { EtcdChange } from '#desired/state.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { memberAccess } from '#observe/etcdctl-shell.ts'
import { isHealthy, isInLeaderZone, isLeader, successorsOf } from '#observe/members.ts'
import { failedLinks } from '#observe/network/failed-links.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import { hostChange } from './host-change.ts'
import { memberState } from './scripts/startup-failure.ts'

/** Returns the leader if it is outside `leaderZone`, although a healthy voter is there. */
export function strayLeader(cluster: Cluster, observed: ObservedState): Node | undefined {
  const healthy = reachedHosts(observed).filter(([, host]) => isHealthy(host) && host.etcd?.status?.isLearner === false)
  const [leader] = healthy.find(([, host]) => isLeader(host)) ?? []
  if (leader === undefined || isInLeaderZone(cluster, leader)) return undefined
  if (!healthy.some(([name]) => isInLeaderZone(cluster, name))) return undefined
  return cluster.nodes.find(({ name }) => name === leader)
}

/**
 * Returns the change that hands the leadership to a member in `leaderZone`. There is none while a link between healthy
 * members is down, as a member that the new leader does not reach would stop serving.
 */
export function moveLeader(cluster: Cluster, observed: ObservedState): EtcdChange | undefined {
  const leader = strayLeader(cluster, observed)
  const isLinkDown = failedLinks(cluster, observed).some(({ from, to }) =>
    [from, to].every((name) => isHealthy(reached(observed, name))),
  )
  if (leader === undefined || isLinkDown) return undefined
  const successors = successorsOf(cluster, observed, leader.name) ?? ''
  return hostChange(leader.name, {
    what: `move the leader to zone ${cluster.leaderZone}`,
    why: 'leaderZone asks for it',
    script: { text: script, args: [successors, ...memberAccess(cluster, leader)] },
    timeoutMs: 60_000,
    stateOf: memberState,
    after: () => ({}),
  })
}

const script = shellFile(import.meta.url, './move-leader.sh')
