import { placementText } from '#etcd/zones.ts'
import type { Colors } from '#ui/colors.ts'
import { markedLine } from '#ui/marked-line.ts'
import { cleanLine } from '#ui/text.ts'
import type { ClusterStatus, ZoneStatus } from '../model.ts'

/** The line below the headline that says which loss of a zone the cluster survives. Empty if that is no question. */
export function zonesLine({ zones, quorum, deployed }: ClusterStatus, colors: Colors): string {
  if (zones === undefined || !deployed || quorum.survives < 0) return ''
  const atRisk = zones.filter(({ survivesLoss }) => !survivesLoss)
  // If the health of the members makes no difference, the placement says it all.
  if (atRisk.every(({ placementSurvivesLoss }) => !placementSurvivesLoss)) {
    const voters = zones.flatMap(({ name: zone, voters: count }) =>
      Array.from({ length: count }, (_, index) => ({ name: `${zone} ${index}`, zone })),
    )
    const unplaced = Array.from({ length: quorum.voters - voters.length }, (_, index) => ({ name: String(index) }))
    return colors.dim(placementText([...voters, ...unplaced]))
  }
  const losses = atRisk.map(({ name, votesLeft }) => `${name} (${votesLeft} left)`).join(' or ')
  return colors.yellow(`does not survive the loss of zone ${losses}: ${quorum.needed} votes are needed`)
}

/** Says so if the leader is outside `leaderZone`. That is no problem, as elections are etcd's own business. */
export function leaderLine({ zones, members }: ClusterStatus, colors: Colors): string {
  const wanted = zones?.find(({ wantsLeader }) => wantsLeader)?.name
  const leader = members.find(({ role }) => role === 'leader')
  if (wanted === undefined || leader === undefined || leader.zone === wanted) return ''
  const canMove = members.some(({ zone, role, health }) => zone === wanted && role === 'voter' && health === 'healthy')
  const remark = canMove ? 'the next run of up or maintain moves it back' : 'no voter there is healthy'
  return colors.dim(`the leader is outside its zone ${wanted}: ${remark}`)
}

/** One finding instead of one for each host, followed by what each host has answered. */
export function unreachableZoneLines({ name, members }: ZoneStatus, status: ClusterStatus, colors: Colors): string[] {
  const own = status.members.filter((member) => members.includes(member.name))
  const serving = own.filter(({ health }) => health === 'healthy').map((member) => member.name)
  const remark = serving.length === 0 ? '' : `; still serving: ${serving.join(', ')}`
  const mark = serving.length === own.length ? '!' : '✖'
  const causes = [...Map.groupBy(own, ({ trouble }) => trouble ?? '')].map(
    ([trouble, alike]) => `    ${cleanLine(`${alike.map((member) => member.name).join(', ')}: ${trouble}`)}`,
  )
  return [markedLine(mark, `zone ${name}`, `none of its hosts can be reached${remark}`, colors), ...causes]
}
