import { refusalOn, type Problem } from '#engine/problem.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { wrongHostOfName } from '#observe/network/peer-names.ts'
import { reached, type ObservedState } from '#observe/state.ts'

/** Refuses if a host resolves the name of another member to itself or to a third host. */
export function peerNameProblems(
  cluster: Cluster,
  { from, to }: { from: NodeName; to: NodeName },
  observed: ObservedState,
): Problem[] {
  const whose = wrongHostOfName(cluster, { from, to }, observed)
  if (whose === undefined) return []
  const name = cluster.nodes.find((node) => node.name === to)?.peer.address
  const address = reached(observed, from)?.peerAddresses?.get(to)
  return refusalOn(from, {
    code: 'peer-name-wrong',
    message: `${from} resolves ${name === to ? to : `${name} (${to})`} to ${address}, ${whose === from ? 'its own address' : `the address of ${whose}`}`,
    tried: `getent ahosts ${name}`,
    next: `correct /etc/hosts on ${from}, or the DNS: the name must lead to the address at which the others reach ${to}`,
  })
}
