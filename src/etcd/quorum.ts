import { addsWithoutAllVotersSince } from './releases/changes.ts'
import { isSince } from './releases/flags.ts'

/** Returns the number of votes that a majority needs. Unreachable voters count too. */
export function quorumOf(voters: number): number {
  return Math.floor(voters / 2) + 1
}

/**
 * `unknown` means that the member did not answer. It does not count as healthy, but it must not be stopped either,
 * because it may still be voting.
 */
export type VoterHealth = 'healthy' | 'down' | 'unknown'

/** A member that has a vote, so not a learner. A link is the connection between the peer ports of two voters. */
export interface Voter {
  name: string
  health: VoterHealth
  /** The voters that it cannot reach. A link that is down in one direction is down. */
  cutFrom?: readonly string[]
  /** It is the leader. */
  leads?: boolean
  /** A person keeps it stopped. This only explains why it is not healthy. */
  isHeld?: true
}

/** Whether a member may be stopped, added or removed without the loss of quorum. */
export type QuorumVerdict =
  | { kind: 'may' }
  /** The member is down or has no vote, so stopping it loses no vote. */
  | { kind: 'already-down' }
  /**
   * `arithmetic` explains the count of votes to the user.
   * The user may override two reasons: `none-to-spare` (the cluster is too small to stop any voter) and `not-known`.
   */
  | { kind: 'refused'; arithmetic: string; because: RefusalReason }

type RefusalReason = 'quorum-would-be-lost' | 'links-are-down' | 'none-to-spare' | 'not-known'

/** Decides from the voters' health and links whether the cluster keeps its quorum if this member stops. */
export function mayTakeDown(name: string, voters: readonly Voter[], learners: readonly string[] = []): QuorumVerdict {
  if (learners.includes(name)) return { kind: 'already-down' }
  const self = voters.find((voter) => voter.name === name)
  if (self?.health === 'down') return { kind: 'already-down' }
  if (self !== undefined && votesWithout([name], voters) >= quorumOf(voters.length)) return { kind: 'may' }
  return { kind: 'refused', arithmetic: arithmeticOf([name], voters), because: reasonOf(self, voters) }
}

/**
 * Counts the votes that are left without the voters `names`: the size of the largest group of healthy voters that all
 * reach each other. Only such a group is sure to elect a leader. It is not enough that one voter reaches a majority,
 * because it cannot win while another one has a longer log.
 */
export function votesWithout(names: readonly string[], voters: readonly Voter[]): number {
  const remaining = healthyWithout(names, voters)
  const [brokenLink] = brokenLinksAmong(remaining)
  // The two ends of a broken link cannot both be in the group, so try it without each of them.
  return brokenLink === undefined
    ? remaining.length
    : Math.max(...brokenLink.map((end) => votesWithout([end], remaining)))
}

function healthyWithout(names: readonly string[], voters: readonly Voter[]): Voter[] {
  return voters.filter(({ name, health }) => health === 'healthy' && !names.includes(name))
}

/** Returns each broken link once. */
function brokenLinksAmong(voters: readonly Voter[]): [string, string][] {
  const isBroken = (from: Voter, to: Voter): boolean => from.cutFrom?.includes(to.name) === true
  return voters.flatMap((one, index) =>
    voters
      .slice(index + 1)
      .filter((other) => isBroken(one, other) || isBroken(other, one))
      .map((other): [string, string] => [one.name, other.name]),
  )
}

/**
 * Whether etcd accepts a new member or learner. It requires a quorum of the larger cluster: with one of three voters
 * down, it rejects every add, with one of four it does not. Older releases require all voters. A second member can
 * always be added.
 */
export function mayAdd(voters: readonly Voter[], version: string): QuorumVerdict {
  if (!isSince(addsWithoutAllVotersSince, version))
    return enoughHealthy(voters, voters.length, `to add a member, etcd ${version}`)
  return enoughHealthy(
    voters,
    voters.length === 1 ? 1 : quorumOf(voters.length + 1),
    `a cluster of ${voters.length + 1}`,
  )
}

/** Whether this voter can be removed permanently. The others need a quorum of their own. */
export function mayRemove(name: string, voters: readonly Voter[]): QuorumVerdict {
  const others = voters.filter((voter) => voter.name !== name)
  const needed = quorumOf(others.length)
  const verdict = enoughHealthy(others, needed, 'the others')
  // If the member is not healthy and another one leads, the others already serve without it, so broken links do not
  // matter.
  const othersServeAlone =
    healthyWithout([], voters).every((voter) => voter.name !== name) && others.some(({ leads }) => leads)
  if (verdict.kind === 'refused' || othersServeAlone || votesWithout([], others) >= needed) return verdict
  const arithmetic = `the others must have ${needed} healthy that reach each other, ${votesWithout([], others)} do (${brokenLinksText(others)})`
  return { kind: 'refused', arithmetic, because: 'links-are-down' }
}

function enoughHealthy(voters: readonly Voter[], needed: number, subject: string): QuorumVerdict {
  const healthy = voters.filter((voter) => voter.health === 'healthy').length
  if (healthy >= needed && voters.length > 0) return { kind: 'may' }
  const unhealthy = voters.filter((voter) => voter.health !== 'healthy').map((voter) => voter.name)
  const names = unhealthy.length === 0 ? '' : ` (not healthy: ${unhealthy.join(', ')})`
  return {
    kind: 'refused',
    arithmetic: `${subject} must have ${needed} healthy, ${healthy} are${names}`,
    because: 'quorum-would-be-lost',
  }
}

/** Returns how many more voters can fail, whichever they are, before writes stop. Negative if quorum is already lost. */
export function failuresSurvived(voters: readonly Voter[]): number {
  const needed = quorumOf(voters.length)
  // With broken links it matters which voter fails, so try each one and take the worst case.
  const worstCase = (remaining: readonly Voter[]): number => {
    if (brokenLinksAmong(remaining).length === 0) return remaining.length - needed
    if (votesWithout([], remaining) < needed) return -1
    return 1 + Math.min(...remaining.map(({ name }) => worstCase(healthyWithout([name], remaining))))
  }
  const healthy = healthyWithout([], voters)
  // A healthy majority has a leader now, even if links between its members are down, so the result is at least 0.
  return healthy.length < needed ? healthy.length - needed : Math.max(0, worstCase(healthy))
}

/** Returns the voters that must not be stopped only because links between other voters are down. */
export function neededForLinks(voters: readonly Voter[]): string[] {
  return voters.flatMap(({ name }) => {
    const verdict = mayTakeDown(name, voters)
    return verdict.kind === 'refused' && verdict.because === 'links-are-down' ? name : []
  })
}

function reasonOf(self: Voter | undefined, voters: readonly Voter[]): RefusalReason {
  if (self === undefined || self.health === 'unknown') return 'not-known'
  const needed = quorumOf(voters.length)
  if (voters.length - 1 < needed) return 'none-to-spare'
  return healthyWithout([self.name], voters).length < needed ? 'quorum-would-be-lost' : 'links-are-down'
}

/** Explains the count of votes, as in `c is down; stopping a would leave 1 of 3 voters, but the quorum is 2`. */
export function arithmeticOf(names: readonly string[], voters: readonly Voter[]): string {
  const namesThatAre = (state: VoterHealth | 'held'): string[] =>
    voters.flatMap(({ name, health, isHeld }) => ((isHeld === true ? 'held' : health) === state ? name : []))
  const known = (['held', 'down'] as const).map((state) => {
    const subjects = namesThatAre(state)
    return subjects.length > 0 && `${subjects.join(', ')} ${subjects.length === 1 ? 'is' : 'are'} ${state}`
  })
  const unknown = namesThatAre('unknown').join(', ')
  const brokenLinks = brokenLinksText(healthyWithout(names, voters))
  const left = `${votesWithout(names, voters)} of ${voters.length} voter${voters.length === 1 ? '' : 's'}`
  const outcome = brokenLinks === '' ? left : `at most ${left} that reach each other`
  return [
    ...known,
    unknown && `the health of ${unknown} is unknown`,
    brokenLinks && `there is ${brokenLinks}`,
    `stopping ${names.join(', ')} would leave ${outcome}, but the quorum is ${quorumOf(voters.length)}`,
  ]
    .filter(Boolean)
    .join('; ')
}

function brokenLinksText(voters: readonly Voter[]): string {
  const brokenLinks = brokenLinksAmong(healthyWithout([], voters)).map((ends) => ends.join(' and '))
  return brokenLinks.length === 0 ? '' : `no link between ${brokenLinks.join(', nor between ')}`
}
