import { refusedError, type DeployError } from '#base/errors.ts'
import { suggest, words, type Suggestion } from '#base/suggest.ts'
import { refusal, refusalOn, type Problem } from '#engine/problem.ts'
import { quorumOf } from '#etcd/quorum.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import type { KnownMember } from '#observe/data/known-members.ts'
import { hasCompleteData } from '#observe/data/member-data.ts'
import {
  isHealthy,
  isLeaderless,
  remainingLearners,
  memberList,
  memberOfNode,
  waitsForPeers,
} from '#observe/members.ts'
import { reached, reachedHosts, type ObservedState, type ReachedHost } from '#observe/state.ts'
import { possiblyRemovedMembers } from '#preflight/quorum/possibly-removed.ts'
import { namesOf } from '../restore/members.ts'
import { startOverAdvice, type Restoration } from '../restore/recorded.ts'
import { checkSameMembers, type Situation } from '../restore/situation.ts'

/**
 * Refuses `recover`, which builds a new cluster after a loss of quorum, while the old one may have a leader. A second
 * cluster beside a working one would split the writes of the clients.
 */
export function checkNoLeader({ service }: Cluster, observed: ObservedState): Problem[] {
  const hosts = reachedHosts(observed)
  // A learner holds no elections, so it never forgets its last leader. Its answer does not count.
  const withLeader = hosts.filter(
    ([, hostState]) =>
      isHealthy(hostState) || (hostState.etcd?.status?.leader !== undefined && !hostState.etcd.status.isLearner),
  )
  if (withLeader.length > 0)
    return refusal({
      code: 'quorum-not-lost',
      message: `the cluster has not lost its quorum: ${withLeader.map(([name]) => name).join(', ')} ${withLeader.length === 1 ? 'sees' : 'see'} a leader`,
      tried: 'ask each member for its leader',
      next: [
        `to see what is wrong: ${suggest`status`}`,
        `to replace a dead member without losing a write: ${suggest`member replace NODE`}`,
        `to return to older data: ${suggest`snapshot restore --replace FILE`}`,
      ],
    })
  // Also refuse if a unit is active, but its member does not say that it lacks a leader. The advice is to stop it:
  // after the next start, the unit becomes active only if there is a leader.
  return hosts
    .filter(([, hostState]) => hostState.unit.active === 'active' && !isLeaderless(hostState))
    .flatMap(([name, { etcd }]) =>
      refusalOn(name, {
        code: 'leader-unknown',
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
 * nothing. `members` is etcd's own member list. Without it, the old cluster is taken to have `total` members.
 */
export function checkQuorumIsLost(
  cluster: Cluster,
  total: number,
  observed: ObservedState,
  members?: readonly KnownMember[],
): Problem[] {
  const listedVoters = members?.filter(({ isLearner }) => !isLearner)
  // The voters that could run: they have their data, do not crash, and are not in a separate cluster (`apart`).
  const ableVoters = reachedHosts(observed)
    .filter(
      ([name, hostState]) =>
        hasCompleteData(clusterOn(cluster, name), hostState) && !crashes(hostState) && hostState.apart === undefined,
    )
    .map(([name]) => name)
    .filter(
      (name) =>
        listedVoters?.some(({ node, hasNeverStarted }) => node === name && !hasNeverStarted) ??
        (!possiblyRemovedMembers(cluster, observed).includes(name) &&
          (memberOfNode(cluster, name, observed) ?? reached(observed, name)?.etcd?.status)?.isLearner !== true),
    )
  const learnerCount = memberList(observed)?.filter(({ isLearner }) => isLearner).length ?? remainingLearners(observed)
  const voterCount = listedVoters?.length ?? total - learnerCount
  // The only voter of a cluster would elect itself. If it waits for peers instead, etcd has a member that `total`
  // lacks, from an interrupted join, and the quorum is lost.
  const waitsAlone = ableVoters.length === 1 && ableVoters.every((name) => waitsForPeers(reached(observed, name)))
  if (waitsAlone || ableVoters.length < quorumOf(voterCount)) return []
  return refusal({
    code: 'quorum-can-return',
    message: 'enough members have their data, so the cluster can get its quorum back without losing a write',
    tried: 'count the members that have their data and do not crash',
    answered: `quorum needs ${quorumOf(voterCount)} of ${voterCount} members; found ${ableVoters.join(', ')}`,
    next: [
      `if they are stopped: ${suggest`start --on ${ableVoters.join(',')}`}`,
      `if they run, find out why they elect no leader: ${suggest`status`}`,
      // From 3.5 on, etcd does not list its members without quorum.
      'if one of them was being added and has no vote yet: stop its service, delete it from the inventory, and run the same command again',
    ],
  })
}

function crashes({ unit, process }: ReachedHost): boolean {
  if (unit.active === 'failed' || unit.sub === 'auto-restart') return true
  return unit.active === 'activating' && unit.restarts > 0 && (process?.upS ?? 0) < recentStartS
}

/** A restarted process that is younger than this counts as being in a crash loop. */
const recentStartS = 10

export function checkHostsRemain({ nodes }: Cluster, deadHosts: readonly Node[]): Problem[] {
  if (nodes.length > 0) return []
  return refusal({
    message: 'no host of the inventory answers',
    next: [
      'check the network of the controller first',
      'if all hosts are lost and cannot start again, enter new ones in the inventory, and get the newest copy of a backup',
      `then restore it: ${suggest`recover --gone ${namesOf(deadHosts).join(',')} --from FILE`}`,
    ],
  })
}

/**
 * A resumed recovery must match its record, as members with different data or member lists cannot form a cluster.
 * `from` is the option `--from`. `hasEnded` means that the old cluster is shut down, which makes the members final.
 */
export function checkSameRecovery(
  cluster: Cluster,
  recorded: Pick<Restoration, 'source' | 'members' | 'gone' | 'from'>,
  { from, hasEnded, left: reachedCount }: { from: string | undefined; hasEnded: boolean; left: number },
): Problem[] {
  const { label = '', file = 'FILE' } = recorded.source ?? {}
  if (reachedCount === 0)
    return refusal({
      message: 'no host of the inventory answers',
      next: `if they are lost too, enter new ones, run ${suggest`down`}, and then: ${suggest`snapshot restore ${file}`}`,
    })
  if (from !== recorded.from)
    return refusal({
      message: `this recovery has begun with the data of ${label}, which cannot be changed any more`,
      next: ['run the same command without --from', startOverAdvice('FILE')],
    })
  return hasEnded ? checkSameMembers({ cluster }, recorded, startOverAdvice(file)) : []
}

/** The refusal if `pki/` records no cluster. `survivors` are the hosts that still have a member's database. */
export function nothingToRecover(
  { session: { cluster }, store, survivors }: Situation,
  options: { from?: string; skipHashCheck?: true },
): DeployError {
  const source =
    options.from === undefined || survivors.includes(options.from)
      ? undefined
      : words`${options.from} ${options.skipHashCheck === true && '--skip-hash-check'}`
  const restore = (what: string | Suggestion): string => suggest`snapshot restore ${what}`
  const emptyHostsAdvice = [
    `to form a new cluster from a snapshot${store === undefined ? ', with a new CA for all clients' : ''}: ${restore(source ?? 'FILE')}`,
    ...(source === undefined ? [`or from the newest backup on the hosts: ${restore('--latest')}`] : []),
  ]
  return refusedError({
    message: `${cluster.pki.dir} records no cluster that could be recovered`,
    next: [
      ...(store === undefined ? ['if you have a copy of pki/, also an old one, put it beside the inventory'] : []),
      ...(survivors.length === 0
        ? emptyHostsAdvice
        : [`otherwise rebuild pki/ from the hosts first: ${suggest`adopt --convert`}`]),
    ],
  })
}
