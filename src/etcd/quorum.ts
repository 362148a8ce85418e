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
}

export type Verdict =
  | { kind: 'may' }
  /** The member is down or has no vote, so stopping it loses no vote. */
  | { kind: 'already-down' }
  /** The user may still allow `none-to-spare`, as the cluster is too small to stop any voter, and `not-known`. */
  | { kind: 'refused'; arithmetic: string; because: 'quorum-would-be-lost' | 'none-to-spare' | 'not-known' }

/** This is the quorum check. It decides by the voters' current health if the quorum survives stopping this member. */
export function mayTakeDown(name: string, voters: readonly Voter[], learners: readonly string[] = []): Verdict {
  if (learners.includes(name)) return { kind: 'already-down' }
  const self = voters.find((voter) => voter.name === name)
  if (self?.health === 'down') return { kind: 'already-down' }
  const left = voters.filter((voter) => voter.name !== name && voter.health === 'healthy').length
  const needed = quorumOf(voters.length)
  if (self !== undefined && left >= needed) return { kind: 'may' }
  return { kind: 'refused', arithmetic: arithmeticOf(name, voters, left, needed), because: reasonOf(self, voters) }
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

/** Whether this voter can be removed permanently. The healthy ones among the others must be a quorum of them. */
export function mayRemove(name: string, voters: readonly Voter[]): Verdict {
  const others = voters.filter((voter) => voter.name !== name)
  return enoughHealthy(others, quorumOf(others.length), 'the others')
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

/** Returns how many more voters can fail before writes stop. Negative if quorum is already lost. */
export function failuresSurvived(voters: readonly Voter[]): number {
  return voters.filter((voter) => voter.health === 'healthy').length - quorumOf(voters.length)
}

function reasonOf(
  self: Voter | undefined,
  voters: readonly Voter[],
): 'quorum-would-be-lost' | 'none-to-spare' | 'not-known' {
  if (self === undefined || self.health === 'unknown') return 'not-known'
  return voters.length - 1 < quorumOf(voters.length) ? 'none-to-spare' : 'quorum-would-be-lost'
}

/** Explains how many voters would be left without `name`. */
export function arithmeticOf(name: string, voters: readonly Voter[], left: number, needed: number): string {
  const named = (health: Health): string =>
    voters
      .filter((voter) => voter.health === health)
      .map((voter) => voter.name)
      .join(', ')
  const [down, unknown] = [named('down'), named('unknown')]
  const because = [down && `down: ${down}`, unknown && `not known: ${unknown}`].filter(Boolean).join('; ')
  const healthy = voters.filter((voter) => voter.health === 'healthy').length
  const count = `${voters.length} voter${voters.length === 1 ? '' : 's'}, quorum ${needed}, healthy ${healthy}`
  return `${count}${because === '' ? '' : ` (${because})`}: without ${name} ${left} would be left`
}
