import { DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Voter } from '#etcd/quorum.ts'
import { placementLosses, zoneLosses } from '#etcd/zones.ts'
import type { NodeName } from '#inventory/model.ts'
import { zonesOf } from '#inventory/zones.ts'
import { hasQuorum } from '#observe/members.ts'
import { unreachableHostAdvice } from '#preflight/lost-host.ts'
import { admittedRepairs } from '#preflight/unfinished.ts'
import type { MemberStatus, ZoneStatus } from './model.ts'
import type { StatusReading } from './reading.ts'

/** Describes each zone of the inventory. Returns undefined if it has none. */
export function zonesStatus(
  reading: StatusReading,
  voters: readonly Voter[],
  members: readonly MemberStatus[],
): ZoneStatus[] | undefined {
  const { nodes } = reading.cluster
  const zones = zonesOf(nodes)
  if (zones.size === 0) return undefined
  const placed = voters.map((voter) => ({ ...voter, zone: nodes.find(({ name }) => name === voter.name)?.zone }))
  // A voter on deleted files may end at any time, and cannot start again.
  const isFragile = (name: NodeName): boolean => members.some((each) => each.name === name && each.dataDeleted === true)
  const now = zoneLosses(placed.map((voter) => (isFragile(voter.name) ? { ...voter, health: 'unknown' } : voter)))
  const atBest = placementLosses(placed)
  return [...zones].flatMap(([name, names]) => {
    const loss = now.find(({ zone }) => zone === name)
    // A zone of nodes that have not joined yet cannot be lost.
    if (loss === undefined) return []
    const own = members.filter((member) => names.includes(member.name))
    const unreachable = own.every(({ hostReached, hold }) => !hostReached && hold === undefined)
    return {
      name,
      members: names,
      voters: loss.voters,
      votesLeft: loss.votesLeft,
      survivesLoss: loss.isSurvived,
      placementSurvivesLoss: atBest.some(({ zone, isSurvived }) => zone === name && isSurvived),
      ...(name === reading.cluster.leaderZone && { wantsLeader: true as const }),
      unreachable,
      next: unreachable ? adviceFor(reading, own) : [],
    }
  })
}

/** Several lost members can only be removed, which one command does for all of them. */
function adviceFor({ cluster, observed }: StatusReading, members: readonly MemberStatus[]): string[] {
  const names = members.map(({ name }) => name)
  const mayBeRemoved = (name: NodeName): boolean =>
    unreachableHostAdvice(cluster, name, observed).length > 0 &&
    admittedRepairs(cluster, name, observed).some(({ command }) => command === 'member remove')
  if (names.length === 1 || !hasQuorum(cluster, observed) || !names.every(mayBeRemoved))
    return [...new Set(members.flatMap(({ next }) => next))]
  const aboutSsh = names.flatMap((name) => {
    const host = observed.hosts.get(name)
    return host?.kind === 'unreachable' && host.error instanceof DeployError ? host.error.next : []
  })
  return [...aboutSsh.slice(0, 1), `if the zone is permanently lost: ${suggest`member remove ${names}`}`]
}
