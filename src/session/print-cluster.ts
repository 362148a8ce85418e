import type { Emit } from '#engine/events.ts'
import type { Cluster } from '#inventory/model.ts'
import { clientUrls } from '#inventory/network/urls.ts'
import { activeAlarms } from '#observe/active-alarms.ts'
import { clusterAlarms } from '#observe/cluster-alarms.ts'
import { memberList } from '#observe/members.ts'
import type { ObservedState } from '#observe/state.ts'
import type { Session } from './session.ts'

export function reportEndpoints(emit: Emit, cluster: Cluster): void {
  const urls = cluster.nodes.flatMap((node) => clientUrls(cluster, node))
  emit({ type: 'note', message: `endpoints: ${urls.join(',')}` })
}

/** Warns about alarms: with one, the cluster may reject writes although its members are healthy. */
export function warnOfAlarms({ cluster, emit }: Pick<Session, 'cluster' | 'emit'>, observed: ObservedState): void {
  for (const { kind, member, message, next } of clusterAlarms(activeAlarms(observed), cluster, memberList(observed)))
    emit({ type: 'warning', ...(member === null ? {} : { host: member }), message: `alarm ${kind}: ${message}`, next })
}
