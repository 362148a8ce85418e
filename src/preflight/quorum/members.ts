import { suggest } from '#base/suggest.ts'
import type { RemovedMember } from '#desired/state.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import { mayAdd, mayRemove, type QuorumVerdict, type Voter } from '#etcd/quorum.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { withoutNode } from '#inventory/without-node.ts'
import { holdsIn, withoutHeld } from '#observe/holds.ts'
import { mayBeLost } from '#observe/member-state.ts'
import { isHealthy, memberList, voterName, voters } from '#observe/members.ts'
import { linkedVoters } from '#observe/network/failed-links.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { linkAdvice } from '../link-advice.ts'
import { repairLine } from '../repairs.ts'
import { admittedRepairs } from '../unfinished.ts'
import { isQuorumLost, lostHosts, recoverAdvice } from './lost.ts'
import { refusalsOfStop } from './stop-checks.ts'

/** Returns the reasons why a member cannot be added now, with advice to repair the members that may be dead. */
export function checkQuorumToAdd(cluster: Cluster, name: NodeName, observed: ObservedState): Problem[] {
  const all = voters(withoutNode(cluster, name), withoutHeld(cluster, observed))
  const unhealthy = all.filter(({ health }) => health !== 'healthy').map((voter) => voter.name)
  const possiblyDead = unhealthy.filter((voter) => mayBeDead(cluster, voter, observed))
  return refusalOfVerdict(
    mayAdd(all, cluster.version),
    name,
    'cannot be added now',
    // If no member is healthy, there is no quorum for any of these repairs.
    unhealthy.length === all.length
      ? []
      : possiblyDead.flatMap((each) => {
          const repairs = admittedRepairs(cluster, each, observed)
            // A member that the inventory lacks can only be removed.
            .filter(({ command }) => command === 'member remove' || cluster.nodes.some((node) => node.name === each))
            .map((repair) =>
              repairLine(
                // If the host answers, the member can be rebuilt there, so the advice needs no `--with ADDRESS`.
                repair.command === 'member replace' && reached(observed, each)
                  ? { ...repair, namesOtherHost: false }
                  : repair,
              ),
            )
          return repairs.length === 0 ? [] : `if ${each} is dead: ${repairs.join(', or ')}`
        }),
  )
}

/** Returns the first reason why a member cannot be removed and added again now: both need a quorum of the others. */
export function checkQuorumToReplace(cluster: Cluster, name: NodeName, observed: ObservedState): Problem[] {
  const all = votersAtRemoval(cluster, name, observed)
  if (all.every((voter) => voter.name === name)) return onlyMemberRefusal(name, 'replaced')
  const held = [...holdsIn(cluster, observed).keys()].filter((other) => other !== name)
  return [
    ...refusalOfVerdict(mayRemove(name, all), name, 'cannot be replaced now: it cannot be removed', []),
    ...refusalOfVerdict(
      mayAdd(
        all.filter((voter) => voter.name !== name),
        cluster.version,
      ),
      name,
      'cannot be replaced now: it could be removed, but not added again',
      all.some((voter) => voter.name === name && voter.health !== 'healthy') && mayBeDead(cluster, name, observed)
        ? [
            held.length === 0
              ? `if they are lost too: ${suggest`member remove ${name}`}, and add it again after their replacement`
              : `while ${held.join(', ')} must stay held: ${suggest`member remove ${name}`}, and add it again after the hold`,
          ]
        : [],
    ),
    ...checkStopForRemoval(cluster, name, observed),
  ].slice(0, 1)
}

/** Returns the reasons why the member with this ID cannot be removed now, or none if etcd no longer lists it. */
export function checkQuorumToRemove(
  cluster: Cluster,
  { id, name: givenName }: Pick<RemovedMember, 'id' | 'name'>,
  observed: ObservedState,
): Problem[] {
  const members = memberList(observed)
  if (members === undefined) return refusalWithoutMemberList(cluster, givenName, observed)
  const member = members.find((each) => each.id === id)
  if (member === undefined) return []
  const name = voterName(cluster, observed, member)
  const all = votersAtRemoval(cluster, name, observed)
  const others = all.filter((voter) => voter.name !== name)
  if (others.length === 0) return lastVoterRefusal(name, members.length > 1)
  const possiblyDead = others.filter(
    (other) =>
      other.health !== 'healthy' &&
      mayRemove(other.name, all).kind === 'may' &&
      mayBeDead(cluster, other.name, observed),
  )
  const notInInventory = others.filter((other) => cluster.nodes.every((node) => node.name !== other.name))
  const quorumProblems = refusalOfVerdict(mayRemove(name, all), name, 'cannot be removed now', [
    ...notInInventory.map(
      (other) => `the health of ${other.name} is unknown: add it to the inventory until it is removed`,
    ),
    ...possiblyDead.map((other) => `or remove the dead member first: ${suggest`member remove ${other.name}`}`),
  ])
  return [...quorumProblems, ...checkStopForRemoval(cluster, name, observed)]
}

/** The run leaves other held members out, so they count as failed even if an interrupted `stop` has left them running. */
function votersAtRemoval(cluster: Cluster, name: NodeName, observed: ObservedState): Voter[] {
  return linkedVoters(cluster, withoutHeld(cluster, observed, [name]))
}

/**
 * A removal stops the member, so the checks before each stop apply, but only to a healthy member: they must not block a
 * repair. Reasons that `--allow-downtime` would override are dropped, as naming the member is consent enough.
 */
function checkStopForRemoval(cluster: Cluster, name: NodeName, observed: ObservedState): Problem[] {
  if (!isHealthy(reached(observed, name))) return []
  const stop = { kind: 'removal', member: name, host: name, tried: `remove ${name} from the cluster` } as const
  return refusalsOfStop(cluster, stop, observed).filter(({ allowedBy }) => allowedBy === undefined)
}

/**
 * Whether an unhealthy member may be dead: its host answers and shows it unhealthy, or the host itself may be lost. If
 * the host only refuses the SSH login, the member may be working, so its removal must not be advised. Nor must that of a
 * held member.
 */
function mayBeDead(cluster: Cluster, voter: string, observed: ObservedState): boolean {
  if (holdsIn(cluster, observed).has(voter)) return false
  return observed.hosts.get(voter)?.kind !== 'unreachable' || mayBeLost(cluster, voter, observed)
}

function lastVoterRefusal(name: string, withLearners: boolean): Problem[] {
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

function onlyMemberRefusal(name: NodeName, what: string): Problem[] {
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
 * The refusal if no member returns the member list, which needs a quorum like the removal itself. The votes are then
 * counted from the nodes of the inventory.
 */
export function refusalWithoutMemberList(
  cluster: Cluster,
  name: NodeName,
  observed: ObservedState,
  what = 'removed',
): Problem[] {
  if (cluster.nodes.every((node) => node.name === name)) return onlyMemberRefusal(name, what)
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

function refusalOfVerdict(verdict: QuorumVerdict, host: NodeName, what: string, next: string[]): Problem[] {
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
