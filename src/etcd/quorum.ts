import { atLeast } from './releases/versions.ts'

/** Returns the number of votes that a majority needs. Unreachable voters count too. */
export function quorumOf(voters: number): number {
  return Math.floor(voters / 2) + 1
}

/**
 * `unknown` means that the member did not answer. It does not count as healthy, but it must not be stopped either,
 * because it may still be voting.
 */
export type Health = 'healthy' | 'down' | 'unknown'

export interface Voter {
  name: string
  health: Health
  /** The voters that it cannot reach. A link that is down in one direction is down. */
  cutFrom?: readonly string[]
  leads?: boolean
}

export type Verdict =
  | { kind: 'may' }
  /** The member is down or has no vote, so stopping it loses no vote. */
  | { kind: 'already-down' }
  /** The user may still allow `none-to-spare`, as the cluster is too small to stop any voter, and `not-known`. */
  | { kind: 'refused'; arithmetic: string; because: Because }

type Because = 'quorum-would-be-lost' | 'links-are-down' | 'none-to-spare' | 'not-known'

/** This is the quorum check. It decides by the voters' health and links if the quorum survives stopping this member. */
export function mayTakeDown(name: string, voters: readonly Voter[], learners: readonly string[] = []): Verdict {
  if (learners.includes(name)) return { kind: 'already-down' }
  const self = voters.find((voter) => voter.name === name)
  if (self?.health === 'down') return { kind: 'already-down' }
  if (self !== undefined && votesWithout([name], voters) >= quorumOf(voters.length)) return { kind: 'may' }
  return { kind: 'refused', arithmetic: arithmeticOf([name], voters), because: reasonOf(self, voters) }
}

/**
 * Returns the size of the largest group of healthy voters that all reach each other. Such a group can always elect its
 * member with the longest log. A member that only reaches a majority cannot win while another one has a longer log.
 */
export function votesWithout(names: readonly string[], voters: readonly Voter[]): number {
  const left = healthyWithout(names, voters)
  const [cut] = cutsAmong(left)
  return cut === undefined ? left.length : Math.max(...cut.map((end) => votesWithout([end], left)))
}

function healthyWithout(names: readonly string[], voters: readonly Voter[]): Voter[] {
  return voters.filter(({ name, health }) => health === 'healthy' && !names.includes(name))
}

/** Returns each broken link once. */
function cutsAmong(voters: readonly Voter[]): [string, string][] {
  const isCut = (from: Voter, to: Voter): boolean => from.cutFrom?.includes(to.name) === true
  return voters.flatMap((one, index) =>
    voters
      .slice(index + 1)
      .filter((other) => isCut(one, other) || isCut(other, one))
      .map((other): [string, string] => [one.name, other.name]),
  )
}

/**
 * Whether etcd accepts a new member or learner. It requires a quorum of the larger cluster: with one of three voters
 * down, it rejects every add, with one of four it does not. Older releases require all voters. A second member can
 * always be added.
 */
export function mayAdd(voters: readonly Voter[], version: string): Verdict {
  if (!addsWithoutAllVoters(version)) return enoughHealthy(voters, voters.length, `to add a member, etcd ${version}`)
  return enoughHealthy(
    voters,
    voters.length === 1 ? 1 : quorumOf(voters.length + 1),
    `a cluster of ${voters.length + 1}`,
  )
}

function addsWithoutAllVoters(version: string): boolean {
  return atLeast(version, atLeast(version, '3.6') ? '3.6.11' : '3.5.30')
}

/** Whether this voter can be removed permanently. The others need a quorum of their own. */
export function mayRemove(name: string, voters: readonly Voter[]): Verdict {
  const others = voters.filter((voter) => voter.name !== name)
  const needed = quorumOf(others.length)
  const verdict = enoughHealthy(others, needed, 'the others')
  // The others already serve without a member that is not healthy, unless it is their leader.
  const isRepair = healthyWithout([], voters).every((voter) => voter.name !== name) && others.some(({ leads }) => leads)
  if (verdict.kind === 'refused' || isRepair || votesWithout([], others) >= needed) return verdict
  const arithmetic = `the others must have ${needed} healthy that reach each other, ${votesWithout([], others)} do (${cutsText(others)})`
  return { kind: 'refused', arithmetic, because: 'links-are-down' }
}

function enoughHealthy(voters: readonly Voter[], needed: number, of: string): Verdict {
  const healthy = voters.filter((voter) => voter.health === 'healthy').length
  if (healthy >= needed && voters.length > 0) return { kind: 'may' }
  const unhealthy = voters.filter((voter) => voter.health !== 'healthy').map((voter) => voter.name)
  const names = unhealthy.length === 0 ? '' : ` (not healthy: ${unhealthy.join(', ')})`
  return {
    kind: 'refused',
    arithmetic: `${of} must have ${needed} healthy, ${healthy} are${names}`,
    because: 'quorum-would-be-lost',
  }
}

/** Returns how many more voters can fail, whichever they are, before writes stop. Negative if quorum is already lost. */
export function failuresSurvived(voters: readonly Voter[]): number {
  const needed = quorumOf(voters.length)
  const survived = (left: readonly Voter[]): number => {
    if (cutsAmong(left).length === 0) return left.length - needed
    if (votesWithout([], left) < needed) return -1
    return 1 + Math.min(...left.map(({ name }) => survived(healthyWithout([name], left))))
  }
  const healthy = healthyWithout([], voters)
  // The healthy members have a leader, whatever links are down between them.
  return healthy.length < needed ? healthy.length - needed : Math.max(0, survived(healthy))
}

/** Returns the voters that the quorum needs only because links are down. */
export function neededForLinks(voters: readonly Voter[]): string[] {
  return voters.flatMap(({ name }) => {
    const verdict = mayTakeDown(name, voters)
    return verdict.kind === 'refused' && verdict.because === 'links-are-down' ? name : []
  })
}

function reasonOf(self: Voter | undefined, voters: readonly Voter[]): Because {
  if (self === undefined || self.health === 'unknown') return 'not-known'
  const needed = quorumOf(voters.length)
  if (voters.length - 1 < needed) return 'none-to-spare'
  return healthyWithout([self.name], voters).length < needed ? 'quorum-would-be-lost' : 'links-are-down'
}

/** Explains how many voters would be left without these. */
export function arithmeticOf(names: readonly string[], voters: readonly Voter[]): string {
  const named = (health: Health): string =>
    voters
      .filter((voter) => voter.health === health)
      .map((voter) => voter.name)
      .join(', ')
  const [down, unknown] = [named('down'), named('unknown')]
  const cuts = cutsText(healthyWithout(names, voters))
  const because = [down && `down: ${down}`, unknown && `not known: ${unknown}`, cuts].filter(Boolean).join('; ')
  const healthy = voters.filter((voter) => voter.health === 'healthy').length
  const count = `${voters.length} voter${voters.length === 1 ? '' : 's'}, quorum ${quorumOf(voters.length)}, healthy ${healthy}`
  const votes = votesWithout(names, voters)
  const left = cuts === '' ? `${votes} would be left` : `at most ${votes} could vote together`
  return `${count}${because === '' ? '' : ` (${because})`}: without ${names.join(' and ')} ${left}`
}

function cutsText(voters: readonly Voter[]): string {
  const cuts = cutsAmong(healthyWithout([], voters)).map((ends) => ends.join(' and '))
  return cuts.length === 0 ? '' : `no link between ${cuts.join(', nor between ')}`
}
