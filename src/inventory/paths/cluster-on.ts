import type { Cluster, HostCluster, Node, NodeName } from '../model.ts'

/** Returns the cluster with the paths of one node. If the node left the inventory, pass the node itself. */
export function clusterOn(
  cluster: Cluster | HostCluster,
  node: NodeName | Pick<Node, 'paths' | 'foundData'>,
): HostCluster {
  const own = typeof node === 'string' ? cluster.nodes.find(({ name }) => name === node) : node
  // An earlier call may have set the paths of another node.
  const isOfNode = 'commonPaths' in cluster
  if (own === undefined && isOfNode) return cluster
  const commonPaths = isOfNode ? cluster.commonPaths : cluster.paths
  return { ...cluster, paths: { ...commonPaths, ...own?.paths }, commonPaths, foundData: own?.foundData }
}
