import type { Cluster, Node } from '#inventory/model.ts'
import { isLoopback } from '#inventory/network/urls.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { mayBeMember } from '#observe/members.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { isVacant } from '#observe/vacant-hosts.ts'
import { isSamePlace, type RecordedMember } from '#pki/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { sharedLeafName } from './certificate-names.ts'

/**
 * Returns the members to record in `pki/`: the nodes of the inventory that etcd lists, and members that are no longer
 * in the inventory but still in etcd's list.
 */
export function membersToRecord(
  cluster: Cluster,
  observed: ObservedState,
  before: readonly RecordedMember[] = [],
): RecordedMember[] {
  const { nodes } = cluster
  const others = before.filter((member) => !nodes.some((node) => isSameMember(node, member)))
  return [
    ...nodes.filter((node) => mayBeMember(cluster, node, observed)).map(recorded),
    ...others.filter((member) => mayStillBeMember(cluster, member, observed)),
  ]
}

/** Returns false only if etcd reports a member list without this member. The inventory need not contain it. */
export function mayStillBeMember(cluster: Cluster, member: RecordedMember, observed: ObservedState): boolean {
  return mayBeMember({ ...cluster, nodes: [...cluster.nodes, member] }, member, observed)
}

/**
 * Whether a node has not joined yet according to `pki/`, for when etcd reports no member list. Returns false if its
 * host has any trace of a member, because `pki/` may be outdated.
 */
export function isNoMemberYet(
  cluster: Cluster,
  node: Node,
  members: readonly Node[] | undefined,
  observed: ObservedState,
): boolean {
  if (members === undefined || members.length === 0 || members.some((member) => isSameMember(node, member)))
    return false
  const on = reached(observed, node.name)
  return on === undefined || (on.formed === undefined && !on.unit.loaded && isVacant(clusterOn(cluster, node), on))
}

export function isSameMember(node: Node, member: Node): boolean {
  return node.name === member.name || isSamePlace(node, member)
}

/** Leaves out settings and paths, as a member stays the same if they change. */
function recorded({ formerly: _, paths: __, ...node }: Node): RecordedMember {
  return { ...node, settings: {} }
}

/**
 * Finds the members of a cluster that an earlier release formed without recording them in `pki/`. Each peer certificate
 * contains the name and address of a member. The SSH options are those of the inventory's first node.
 */
export function membersByCertificate(cluster: Cluster, store: PkiStore): RecordedMember[] {
  const [model] = cluster.nodes
  if (model === undefined) return []
  const names = new Set(store.issued.filter(({ kind }) => kind === 'peer').map(({ name }) => name))
  return [...names].flatMap((name) => {
    const known = cluster.nodes.find((node) => node.name === name)
    const addresses = (store.leaf(name, 'peer')?.certificate.ipAddresses ?? []).filter(
      (address) => !isLoopback(address),
    )
    if (name === sharedLeafName)
      return addresses
        .filter((address) => !cluster.tls.sans.includes(address))
        .map((address): RecordedMember => ({ ...memberAt(model, address, address), guessed: true }))
    // The first address is the one that other members connect to.
    const [address] = addresses
    if (known !== undefined && (address === undefined || addresses.includes(known.peer.address)))
      return [recorded(known)]
    return address === undefined ? [] : [memberAt(model, name, address)]
  })
}

/** Whether the member's host answered, does not run the member and does not start it at boot. */
export function isObservedStopped(cluster: Cluster, observed: ObservedState, member: RecordedMember): boolean {
  return cluster.nodes.some((node) => {
    const on = reached(observed, node.name)
    if (on === undefined || on.process !== undefined || on.unit.enabled) return false
    return isSamePlace(node, member) || on.addresses.some(({ address }) => address === member.peer.address)
  })
}

/** A member of which only name and address are known. Its other options are those of `model`. */
export function memberAt(model: Node, name: string, address: string): RecordedMember {
  const { hostKeyAlias: _, ...ssh } = model.ssh
  return {
    ...recorded(model),
    name,
    sans: [],
    peer: { ...model.peer, address, listen: address },
    client: { ...model.client, address, listen: address, advertise: [address] },
    ssh: { ...ssh, host: address },
  }
}
