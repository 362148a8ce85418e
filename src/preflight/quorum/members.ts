import { suggest } from '#base/suggest.ts'
import type { RemovedMember } from '#desired/state.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import { mayAdd, mayRemove, type Verdict } from '#etcd/quorum.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { withoutNode } from '#inventory/without-node.ts'
import { mayBeLost } from '#observe/member-state.ts'
import { memberList, nameOf, voters } from '#observe/members.ts'
import { linkedVoters } from '#observe/network/failed-links.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { linkAdvice } from '../link-advice.ts'
import { repairLine } from '../repairs.ts'
import { repairsNow } from '../unfinished.ts'
import { isQuorumLost, lostHosts, recoverAdvice } from './lost.ts'

export function checkQuorumToAdd(cluster: Cluster, name: NodeName, observed: ObservedState): Problem[] {
  const all = voters(withoutNode(cluster, name), observed)
  const away = all.filter(({ health }) => health !== 'healthy').map((voter) => voter.name)
  const dead = away.filter((voter) => isReadOrLost(cluster, voter, observed))
  return refused(
    mayAdd(all, cluster.version),
    name,
    'cannot be added now',
    away.length === all.length
      ? []
      : dead.flatMap((each) => {
          const repairs = repairsNow(cluster, each, observed)
            .filter(({ command }) => command === 'member remove' || cluster.nodes.some((node) => node.name === each))
            .map((repair) =>
              repairLine(
                repair.command === 'member replace' && reached(observed, each)
                  ? { ...repair, namesOtherHost: false }
                  : repair,
              ),
            )
          return repairs.length === 0 ? [] : `if ${each} is dead: ${repairs.join(', or ')}`
        }),
  )
}

/** Reasons why a member cannot be removed and added again now: both need a quorum of the others. */
export function checkQuorumToReplace(cluster: Cluster, name: NodeName, observed: ObservedState): Problem[] {
  const all = linkedVoters(cluster, observed)
  if (all.every((voter) => voter.name === name)) return onlyMember(name, 'replaced')
  return [
    ...refused(mayRemove(name, all), name, 'cannot be replaced now: it cannot be removed', []),
    ...refused(
      mayAdd(
        all.filter((voter) => voter.name !== name),
        cluster.version,
      ),
      name,
      'cannot be replaced now: it could be removed, but not added again',
      all.some((voter) => voter.name === name && voter.health !== 'healthy') && isReadOrLost(cluster, name, observed)
        ? [`if they are lost too: ${suggest`member remove ${name}`}, and add it again after their replacement`]
        : [],
    ),
  ].slice(0, 1)
}

/** Returns the reasons why the member with this ID cannot be removed now, or none if etcd no longer lists it. */
export function checkQuorumToRemove(
  cluster: Cluster,
  { id, name: called }: Pick<RemovedMember, 'id' | 'name'>,
  observed: ObservedState,
): Problem[] {
  const members = memberList(observed)
  if (members === undefined) return withoutList(cluster, called, observed)
  const member = members.find((each) => each.id === id)
  if (member === undefined) return []
  const name = nameOf(cluster, observed, member)
  const all = linkedVoters(cluster, observed)
  const others = all.filter((voter) => voter.name !== name)
  if (others.length === 0) return lastVoter(name, members.length > 1)
  const dead = others.filter(
    (other) =>
      other.health !== 'healthy' &&
      mayRemove(other.name, all).kind === 'may' &&
      isReadOrLost(cluster, other.name, observed),
  )
  const unlisted = others.filter((other) => cluster.nodes.every((node) => node.name !== other.name))
  return refused(mayRemove(name, all), name, 'cannot be removed now', [
    ...unlisted.map((other) => `the health of ${other.name} is unknown: add it to the inventory until it is removed`),
    ...dead.map((other) => `or remove the dead member first: ${suggest`member remove ${other.name}`}`),
  ])
}

/** A member is not dead only because its host refuses the login. */
function isReadOrLost(cluster: Cluster, voter: string, observed: ObservedState): boolean {
  return observed.hosts.get(voter)?.kind !== 'unreachable' || mayBeLost(cluster, voter, observed)
}

function lastVoter(name: string, withLearners: boolean): Problem[] {
  return refusalOn(name, {
    message: `${name} cannot be removed: it is the only voter, and the cluster would end`,
    tried: 'count the voters',
    answered: '1 voter, the others must have 1 healthy, 0 are',
    next: [
      withLearners
        ? `promote a learner first: ${suggest`member add NODE`}`
        : `add another member first: add it to the inventory, then run ${suggest`member add NODE`}`,
      `to end the cluster: ${suggest`down`}`,
    ],
  })
}

function onlyMember(name: NodeName, what: string): Problem[] {
  return refusalOn(name, {
    message: `${name} cannot be ${what}: it is the only member with a vote, so no other one has its data`,
    tried: 'count the voters',
    next: [
      `if it still works: add another node to the inventory, run ${suggest`member add NODE`}, and then ${suggest`member remove ${name}`}`,
      `if its data is lost: ${suggest`recover`} restores the newest backup`,
    ],
  })
}

/**
 * Without quorum, etcd neither returns its member list nor removes a member. The healthy nodes of the inventory show
 * how many are missing.
 */
export function withoutList(cluster: Cluster, name: NodeName, observed: ObservedState, what = 'removed'): Problem[] {
  if (cluster.nodes.every((node) => node.name === name)) return onlyMember(name, what)
  const verdict = mayRemove(name, voters(cluster, observed))
  return refusalOn(name, {
    message: `${name} cannot be ${what} now: no member returns the member list, which needs quorum`,
    tried: 'ask each member for the member list, and count the healthy nodes of the inventory',
    ...(verdict.kind === 'refused' ? { answered: verdict.arithmetic } : {}),
    next: [
      `repair the other members first: ${suggest`status`} shows what is wrong with them`,
      ...(isQuorumLost(cluster, observed) ? [recoverAdvice(lostHosts(cluster, observed))] : []),
    ],
  })
}

function refused(verdict: Verdict, host: NodeName, what: string, next: string[]): Problem[] {
  if (verdict.kind !== 'refused') return []
  if (verdict.because === 'links-are-down')
    return refusalOn(host, {
      code: 'quorum-at-risk',
      message: `${host} ${what}, because the other members do not reach each other`,
      tried: 'check the links between the members',
      answered: verdict.arithmetic,
      next: linkAdvice(),
    })
  return refusalOn(host, {
    message: `${host} ${what}, because too few of the other members are healthy`,
    tried: 'count the healthy members',
    answered: verdict.arithmetic,
    next: [`repair the other members first: ${suggest`status`} lists them`, ...next],
  })
}
