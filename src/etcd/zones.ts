import { quorumOf, votesWithout, type Voter } from './quorum.ts'

/** A zone is a group of hosts that can fail together, such as a site. */
export interface PlacedVoter extends Voter {
  /** Undefined for a voter that the inventory lacks. */
  zone?: string | undefined
}

/** What the loss of one zone would leave. */
export interface ZoneLoss {
  zone: string
  /** The voters of this zone. */
  voters: number
  /** The healthy voters of the other zones that reach each other. */
  votesLeft: number
  isSurvived: boolean
}

/** Counts the votes after the loss of each zone that has a voter. A voter without a zone may be lost with any. */
export function zoneLosses(voters: readonly PlacedVoter[]): ZoneLoss[] {
  const zones = new Set(voters.flatMap(({ zone }) => zone ?? []))
  return [...zones].map((zone) => {
    const lost = voters.filter((voter) => (voter.zone ?? zone) === zone).map(({ name }) => name)
    const votesLeft = votesWithout(lost, voters)
    const inZone = voters.filter((voter) => voter.zone === zone).length
    return { zone, voters: inZone, votesLeft, isSurvived: votesLeft >= quorumOf(voters.length) }
  })
}

/** Like `zoneLosses`, for the placement alone: as if all voters were healthy and reached each other. */
export function placementLosses(voters: readonly Pick<PlacedVoter, 'name' | 'zone'>[]): ZoneLoss[] {
  return zoneLosses(voters.map(({ name, zone }) => ({ name, zone, health: 'healthy' })))
}

/**
 * Returns the zones whose loss the placement `before` survives, and the placement `after` does not. A new zone counts
 * only if the loss of any zone was survived before.
 */
export function zonesGivenUp(before: readonly ZoneLoss[], after: readonly ZoneLoss[]): string[] {
  const wasSurvived = (zone: string): boolean =>
    before.find((loss) => loss.zone === zone)?.isSurvived ?? before.every(({ isSurvived }) => isSurvived)
  return after.flatMap(({ zone, isSurvived }) => (!isSurvived && wasSurvived(zone) ? zone : []))
}

/** Says what a placement survives, as in `survives the loss of any one zone (a: 2, b: 2, c: 1)`. */
export function placementText(voters: readonly Pick<PlacedVoter, 'name' | 'zone'>[]): string {
  const losses = placementLosses(voters)
  const counts = `(${losses.map(({ zone, voters: count }) => `${zone}: ${count}`).join(', ')})`
  const fatal = losses.filter(({ isSurvived }) => !isSurvived)
  if (fatal.length === 0) return `survives the loss of any one zone ${counts}`
  const reason =
    losses.length < 3
      ? 'that needs voters in three zones'
      : `the other zones have fewer than the ${quorumOf(voters.length)} votes of a quorum`
  return `cannot survive the loss of zone ${fatal.map(({ zone }) => zone).join(' or ')} ${counts}: ${reason}`
}
