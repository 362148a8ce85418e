import type { Cluster, Node } from '#inventory/model.ts'
import { isLoopback } from '#inventory/network/urls.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { mayBeMember } from '#observe/members.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { isVacant } from '#observe/vacant-hosts.ts'
import { hasSamePeerAddress, type RecordedMember } from '#pki/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { sharedLeafName } from './certificate-names.ts'

/**
 * `pki/`, the controller's directory of keys, records the cluster's members, so that their hosts can be found after the
 * inventory has changed. Returns the members to record now: the nodes of the inventory and the members recorded so far,
 * except those that etcd's member list rules out.
 */
export function membersToRecord(
  cluster: Cluster,
  observed: ObservedState,
  recordedSoFar: readonly RecordedMember[] = [],
): RecordedMember[] {
  const { nodes } = cluster
  const notInInventory = recordedSoFar.filter((member) => !nodes.some((node) => isSameMember(node, member)))
  return [
    ...nodes.filter((node) => mayBeMember(cluster, node, observed)).map(toRecorded),
    ...notInInventory.filter((member) => mayStillBeMember(cluster, member, observed)),
  ]
}

/**
 * Whether a recorded member may still be in the cluster, even if it is no longer in the inventory. Only a member list
 * from etcd that lacks it rules that out.
 */
export function mayStillBeMember(cluster: Cluster, member: RecordedMember, observed: ObservedState): boolean {
  return mayBeMember({ ...cluster, nodes: [...cluster.nodes, member] }, member, observed)
}

/**
 * Whether a node has not joined yet, for when etcd reports no member list. `members` are those that `pki/` has
 * recorded. They may be outdated, so the host must also have no trace of a member, such as the marker of a bootstrapped
 * cluster (`formed`) or a unit.
 */
export function isNoMemberYet(
  cluster: Cluster,
  node: Node,
  members: readonly Node[] | undefined,
  observed: ObservedState,
): boolean {
  if (members === undefined || members.length === 0 || members.some((member) => isSameMember(node, member)))
    return false
  const hostState = reached(observed, node.name)
  return (
    hostState === undefined ||
    (hostState.formed === undefined && !hostState.unit.loaded && isVacant(clusterOn(cluster, node), hostState))
  )
}

export function isSameMember(node: Node, member: Node): boolean {
  return node.name === member.name || hasSamePeerAddress(node, member)
}

/**
 * Converts a node to the form that `pki/` stores. Drops the settings and the previous endpoints (`formerly`), which do
 * not identify a member, but keeps the paths for the cleanup of its host.
 */
function toRecorded({ formerly: _, ...node }: Node): RecordedMember {
  return { ...node, settings: {} }
}

/**
 * Earlier releases of etcd-deploy did not record the members in `pki/`. This finds them from the peer certificates,
 * each of which has the name and address of a member. A member that the inventory lacks gets the SSH options of the
 * inventory's first node.
 */
export function membersByCertificate(cluster: Cluster, store: PkiStore): RecordedMember[] {
  const [template] = cluster.nodes
  if (template === undefined) return []
  const names = new Set(store.issued.filter(({ kind }) => kind === 'peer').map(({ name }) => name))
  return [...names].flatMap((name) => {
    const inventoryNode = cluster.nodes.find((node) => node.name === name)
    const addresses = (store.leaf(name, 'peer')?.certificate.ipAddresses ?? []).filter(
      (address) => !isLoopback(address),
    )
    // A certificate that all members share does not say which address is whose, so each address counts as a member.
    if (name === sharedLeafName)
      return addresses
        .filter((address) => !cluster.tls.sans.includes(address))
        .map((address): RecordedMember => ({ ...memberAt(template, address, address), guessed: true }))
    // The first address is the one that other members connect to.
    const [address] = addresses
    if (inventoryNode !== undefined && (address === undefined || addresses.includes(inventoryNode.peer.address)))
      return [toRecorded(inventoryNode)]
    return address === undefined ? [] : [memberAt(template, name, address)]
  })
}

/** Whether the member's host answered, does not run the member and does not start it at boot. */
export function isObservedStopped(cluster: Cluster, observed: ObservedState, member: RecordedMember): boolean {
  return cluster.nodes.some((node) => {
    const hostState = reached(observed, node.name)
    if (hostState === undefined || hostState.process !== undefined || hostState.unit.enabled) return false
    return (
      hasSamePeerAddress(node, member) || hostState.addresses.some(({ address }) => address === member.peer.address)
    )
  })
}

/** A member of which only name and address are known. Its other options are those of `template`. */
export function memberAt(template: Node, name: string, address: string): RecordedMember {
  const { hostKeyAlias: _, ...ssh } = template.ssh
  const { paths: __, ...options } = toRecorded(template)
  return {
    ...options,
    name,
    sans: [],
    peer: { ...template.peer, address, listen: address },
    client: { ...template.client, address, listen: address, advertise: [address] },
    ssh: { ...ssh, host: address },
  }
}
