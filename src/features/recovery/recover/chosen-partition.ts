import type { NodeName } from '#inventory/model.ts'
import { partitionsOf } from '#observe/partitions.ts'
import { reached } from '#observe/state.ts'
import { droppedNodes } from '#preflight/data/newer.ts'
import type { Situation } from '../restore/situation.ts'

/**
 * If etcd's own tools have divided or replaced the cluster, `--from NODE` chooses a side, which may well have a leader.
 * Returns the hosts of that side, as another one of them may have later writes.
 */
export function chosenPartition(
  { session, observed, survivors, earlier }: Situation,
  from = '',
): NodeName[] | undefined {
  if (!survivors.includes(from)) return undefined
  const marker = reached(observed, from)?.formed?.clusterId
  const partitions = partitionsOf(
    observed,
    (host) => marker === undefined || reached(observed, host)?.formed?.clusterId === marker,
  )
  if (partitions.length > 1 || partitions[0]?.isRestored === true)
    return partitions.find(({ hosts }) => hosts.includes(from))?.hosts ?? [from]
  const dropped = droppedNodes(session.cluster, observed)
  if (dropped.length > 0) return survivors.filter((host) => dropped.includes(host) === dropped.includes(from))
  // Once an interrupted run has stopped the members, none shows a forced member list.
  return earlier?.from === from ? earlier.side : undefined
}
