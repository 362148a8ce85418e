import { manual } from '#base/manual.ts'
import { suggest } from '#base/suggest.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { otherDataOwner } from '#observe/data/data-owner.ts'
import { sidesOf, sidesText, type Side } from '#observe/sides.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { replacement } from '../data/replacement.ts'
import { recoverLine } from '../lost-host.ts'
import { checkStartQuorum } from '../quorum/start.ts'
import { startAdvice } from '../start-advice.ts'

/** Refuses to change a member that is no longer part of the cluster that was set up. The user must choose a side. */
export function checkOneCluster(
  cluster: Cluster,
  observed: ObservedState,
  isChanged: (host: NodeName) => boolean = () => true,
): Problem[] {
  const sides = sidesOf(observed, isChanged)
  const odd = sides.filter(({ isRestored }, index) => isRestored || index > 0).flatMap(({ hosts }) => hosts)
  const [first, ...others] = sides
  if (first === undefined || !odd.some(isChanged)) return []
  const about = { code: 'other-cluster', tried: 'compare the cluster IDs and the member lists of all hosts' }
  if (others.length === 0)
    return refusalOn(odd.join(', '), {
      ...about,
      message: `the data was restored without etcd-deploy, so it has the new cluster ID ${first.clusterId}`,
      next: `to keep this data, with a short outage: ${recoverLine(cluster, observed, first.newest)}`,
    })
  return refusalOn(odd.join(', '), {
    ...about,
    message: [sidesText(sides), ...odd.flatMap((host) => ownerText(cluster, observed, host) ?? [])].join('; '),
    next: choices(cluster, observed, first, others),
  })
}

/** For a command that gives up a side. */
export function lostWritesAdvice(): string {
  return `to copy such keys from the renamed data, see "I have already tried something" in ${manual('docs/emergencies.md')}`
}

function choices(cluster: Cluster, observed: ObservedState, first: Side, others: readonly Side[]): string[] {
  const hostsBeside = (side: Side): NodeName[] =>
    [first, ...others].flatMap((each) => (each === side ? [] : each.hosts))
  const keep = (side: Side, how = recoverLine(cluster, observed, side.newest)): string =>
    `to keep the data of ${side.hosts.join(', ')}, and lose the writes that only ${hostsBeside(side).join(', ')} took: ${how}`
  const odd = hostsBeside(first)
  const repair = repairBeside(cluster, observed, first, odd)
  const running = odd.filter((host) => reached(observed, host)?.process !== undefined)
  const stop =
    first.takesWrites && running.length > 0
      ? [`to gain time, stop one side until its repair: ${suggest`stop --on ${running.join(',')}`}`]
      : []
  if (repair !== undefined && first.takesWrites && !others.some(({ takesWrites }) => takesWrites))
    return [
      `recommended: keep the data of ${first.hosts.join(', ')}, which clients use now, without an outage: ${repair}`,
      // No probe can prove that a stopped member has never served.
      `that only renames the data of ${odd.join(', ')}; if it has served since the split, any client may have written there, and the cluster lacks those writes`,
      ...stop,
      ...others.map((side) => `or, with an outage, ${keep(side)}`),
    ]
  return [
    'each side may have writes that the other lacks, whatever their revisions, as a client with several endpoints uses any of them; the side that you give up keeps its data under another name',
    ...stop,
    keep(first, repair),
    ...others.map((side) => keep(side)),
  ]
}

/** After a restore as root, the owner is all that keeps the member from serving as a separate cluster. */
function ownerText(cluster: Cluster, observed: ObservedState, host: NodeName): string | undefined {
  const on = reached(observed, host)
  const { user } = cluster.service
  const owner = on && otherDataOwner(clusterOn(cluster, host), on)
  if (owner === undefined || owner.user === user) return undefined
  return `the data of ${host} belongs to ${owner.user} instead of ${user}, which you need not correct for the repair`
}

/** Returns undefined unless the original cluster has a quorum, or gets one by a start. */
function repairBeside(
  cluster: Cluster,
  observed: ObservedState,
  side: Side,
  [odd = '']: readonly NodeName[],
): string | undefined {
  if (side.isRestored) return undefined
  if (side.takesWrites) return replacement(cluster, odd, observed)
  const { names, line } = startAdvice(cluster, observed)
  return names.length > 0 && checkStartQuorum(cluster, observed, new Set(names)).length === 0 ? line : undefined
}
