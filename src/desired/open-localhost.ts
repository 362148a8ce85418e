import { suggest } from '#base/suggest.ts'
import { warningOn, type Problem } from '#engine/problem.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { endpointsOn } from '#observe/configured-endpoints.ts'
import { reached, type ObservedState, type ReachedHost } from '#observe/state.ts'

/**
 * Keeps a node at `localhost` listening on all addresses until `listen` is set. Earlier releases configured it that
 * way, and its clients may rely on that.
 */
export function withOpenLocalhost(cluster: Cluster, node: Node, host: ReachedHost): Node {
  return openPorts(cluster, node, host).reduce(
    (kept, kind) => ({ ...kept, [kind]: { ...kept[kind], listen: '0.0.0.0' } }),
    node,
  )
}

export function openLocalhostProblems(cluster: Cluster, observed: ObservedState): Problem[] {
  return cluster.nodes.flatMap((node) => {
    const host = reached(observed, node.name)
    const open = host === undefined ? [] : openPorts(cluster, node, host)
    if (open.length === 0) return []
    const keys = open.map((kind) => `${kind}.listen`).join(' and ')
    return [
      warningOn(node.name, {
        message: 'its address is localhost, but the member listens on all addresses, so other machines can connect',
        next: `set ${keys} of the node to '127.0.0.1', or to '0.0.0.0' to keep that; then run: ${suggest`up`}`,
      }),
    ]
  })
}

function openPorts(cluster: Cluster, { localByDefault = [] }: Node, host: ReachedHost): ('peer' | 'client')[] {
  return localByDefault.filter((kind) => {
    const configured = endpointsOn(cluster, host)?.[kind]
    return configured?.address === 'localhost' && configured.listen === '0.0.0.0'
  })
}
