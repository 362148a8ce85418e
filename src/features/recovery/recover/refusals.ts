import { suggest } from '#base/suggest.ts'
import { refusal, refusalOn, type Problem } from '#engine/problem.ts'
import { quorumOf } from '#etcd/quorum.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import type { KnownMember } from '#observe/data/known-members.ts'
import { hasWholeMember } from '#observe/data/member-data.ts'
import { isHealthy, isLeaderless, learnersLeft, memberList, memberOfNode, waitsForPeers } from '#observe/members.ts'
import { reached, reachedHosts, type ObservedState, type ReachedHost } from '#observe/state.ts'
import { possiblyRemovedMembers } from '#preflight/quorum/possibly-removed.ts'
import { namesOf } from '../restore/members.ts'
import { startOver, type Restoration } from '../restore/recorded.ts'
import { checkSameMembers } from '../restore/situation.ts'

/** A second cluster beside a working one would split the writes of the clients. */
export function checkNoLeader({ service }: Cluster, observed: ObservedState): Problem[] {
  const hosts = reachedHosts(observed)
  const led = hosts.filter(
    ([, on]) => isHealthy(on) || (on.etcd?.status?.leader !== undefined && !on.etcd.status.isLearner),
  )
  if (led.length > 0)
    return refusal({
      message: `the cluster has not lost its quorum: ${led.map(([name]) => name).join(', ')} ${led.length === 1 ? 'sees' : 'see'} a leader`,
      tried: 'ask each member for its leader',
      next: [
        `to see what is wrong: ${suggest`status`}`,
        `to replace a dead member without losing a write: ${suggest`member replace NODE`}`,
        `to return to older data: ${suggest`snapshot restore --replace FILE`}`,
      ],
    })
  // A learner holds no elections, so it never forgets its last leader. After a start, a member becomes ready only with
  // a leader.
  return hosts
    .filter(([, on]) => on.unit.active === 'active' && !isLeaderless(on))
    .flatMap(([name, { etcd }]) =>
      refusalOn(name, {
        message: 'the member runs, but it is unknown whether it has a leader',
        tried: 'ask the member for its leader',
        answered: etcd?.trouble,
        next: [
          `if it serves no clients, stop it: ${suggest`exec --sudo --on ${name} -- systemctl stop ${service.name}`}`,
          'then run the same command again, which starts it to look for a leader',
        ],
      }),
    )
}

/**
 * Refuses a recovery if a majority can still run. That majority has every acknowledged write, so a repair loses
 * nothing. `total` is the number of members of the old cluster, which counts only without etcd's own list, `members`.
 */
export function checkQuorumIsLost(
  cluster: Cluster,
  total: number,
  observed: ObservedState,
  members?: readonly KnownMember[],
): Problem[] {
  const listed = members?.filter(({ isLearner }) => !isLearner)
  const able = reachedHosts(observed)
    .filter(([name, on]) => hasWholeMember(clusterOn(cluster, name), on) && !crashes(on) && on.apart === undefined)
    .map(([name]) => name)
    .filter(
      (name) =>
        listed?.some(({ node, hasNeverStarted }) => node === name && !hasNeverStarted) ??
        (!possiblyRemovedMembers(cluster, observed).includes(name) &&
          (memberOfNode(cluster, name, observed) ?? reached(observed, name)?.etcd?.status)?.isLearner !== true),
    )
  const learners = memberList(observed)?.filter(({ isLearner }) => isLearner).length ?? learnersLeft(observed)
  const voters = listed?.length ?? total - learners
  // An interrupted join may be missing in `total`. A single voter would have elected itself.
  const waitsAlone = able.length === 1 && able.every((name) => waitsForPeers(reached(observed, name)))
  if (waitsAlone || able.length < quorumOf(voters)) return []
  return refusal({
    message: 'enough members have their data, so the cluster can get its quorum back without losing a write',
    tried: 'count the members that have their data and do not crash',
    answered: `quorum needs ${quorumOf(voters)} of ${voters} members; found ${able.join(', ')}`,
    next: [
      `if they are stopped: ${suggest`start --on ${able.join(',')}`}`,
      `if they run, find out why they elect no leader: ${suggest`status`}`,
      // From 3.5 on, etcd does not list its members without quorum.
      'if one of them was being added and has no vote yet: stop its service, delete it from the inventory, and run the same command again',
    ],
  })
}

function crashes({ unit, process }: ReachedHost): boolean {
  if (unit.active === 'failed' || unit.sub === 'auto-restart') return true
  return unit.active === 'activating' && unit.restarts > 0 && (process?.upS ?? 0) < 10
}

export function checkHostsAreLeft({ nodes }: Cluster, gone: readonly Node[]): Problem[] {
  if (nodes.length > 0) return []
  return refusal({
    message: 'no host of the inventory answers',
    next: [
      'check the network of the controller first',
      'if all hosts are lost, enter new ones in the inventory, and get the newest copy of a backup',
      `then restore it: ${suggest`recover --gone ${namesOf(gone).join(',')} --from FILE`}`,
    ],
  })
}

/**
 * `recover` has stopped the surviving members. If one of them is ready again, it has found a quorum, and may have newer
 * writes than the chosen data.
 */
export function checkStillStopped(observed: ObservedState, survivors: readonly string[]): Problem[] {
  return reachedHosts(observed)
    .filter(([name, { unit }]) => survivors.includes(name) && unit.active === 'active')
    .flatMap(([name]) =>
      refusalOn(name, {
        message: 'the old cluster has had a quorum again since its data was copied',
        next: [
          `to keep the old cluster: ${suggest`recover --abort`}`,
          `if that is too late: ${suggest`snapshot save FILE`}, ${suggest`down`}, ${suggest`snapshot restore FILE`}`,
        ],
      }),
    )
}

/**
 * A resumed recovery must match its record, as members with different data or member lists cannot form a cluster.
 * `cluster` is the whole inventory, and `left` is the number of hosts that answer.
 */
export function checkSameRecovery(
  cluster: Cluster,
  recorded: Pick<Restoration, 'source' | 'members' | 'gone' | 'from'>,
  { from, hasEnded, left }: { from: string | undefined; hasEnded: boolean; left: number },
): Problem[] {
  const { label = '', file = 'FILE' } = recorded.source ?? {}
  if (left === 0)
    return refusal({
      message: 'no host of the inventory answers',
      next: `if they are lost too, enter new ones, run ${suggest`down`}, and then: ${suggest`snapshot restore ${file}`}`,
    })
  if (from !== recorded.from)
    return refusal({
      message: `this recovery has begun with the data of ${label}, which cannot be changed any more`,
      next: ['run the same command without --from', startOver('FILE')],
    })
  return hasEnded ? checkSameMembers({ cluster }, recorded, startOver(file)) : []
}
