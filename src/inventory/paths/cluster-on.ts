import type { Cluster, HostCluster, Node, NodeName } from '../model.ts'

/** Returns the cluster with the paths of one node. If the node left the inventory, pass the node itself. */
export function clusterOn(
  cluster: Cluster | HostCluster,
  node: NodeName | Pick<Node, 'paths' | 'foundData'>,
): HostCluster {
  const resolvedNode = typeof node === 'string' ? cluster.nodes.find(({ name }) => name === node) : node
  // An earlier call may have set the paths of another node.
  const hasNodePaths = 'commonPaths' in cluster
  if (resolvedNode === undefined && hasNodePaths) return cluster
  const commonPaths = hasNodePaths ? cluster.commonPaths : cluster.paths
  return {
    ...cluster,
    paths: { ...commonPaths, ...resolvedNode?.paths },
    commonPaths,
    foundData: resolvedNode?.foundData,
  }
}
