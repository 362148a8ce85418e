import type { Problem } from '#engine/problem.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { checkOtherEtcd } from '#observe/foreign/other-processes.ts'
import { checkForeignTraces } from '#observe/foreign/traces.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import { checkForeignData } from './data/other-cluster.ts'

/** Reasons not to create a member on a host: another etcd runs there, or has data there. */
export function checkHostIsFree(cluster: Cluster, node: Node, observed: ObservedState): Problem[] {
  const hostState = reached(observed, node.name)
  if (hostState === undefined) return []
  const traces = checkForeignTraces(cluster, node.name, hostState)
  const running = traces.length > 0 ? traces : checkOtherEtcd(cluster, node, hostState)
  return running.length > 0 ? running : checkForeignData(cluster, node.name, hostState, clusterIdOf(observed))
}

/** The cluster ID that a healthy member reports or a host has recorded. */
function clusterIdOf(observed: ObservedState): string | undefined {
  const hosts = reachedHosts(observed).map(([, hostState]) => hostState)
  return (
    hosts.find(({ etcd }) => etcd?.healthy === true)?.etcd?.clusterId ??
    hosts.find(({ formed }) => formed !== undefined)?.formed?.clusterId
  )
}
