import { layoutOf } from '#deployed/layout.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { certificatesInHostFile } from '#observe/certificates-in.ts'
import { reached, reachedHosts, type ObservedState } from '#observe/state.ts'
import { namesHost } from '#pki/names-host.ts'
import { holderName, isUsersClient, ownClient } from '#pki/own-client.ts'
import type { IssuedLeaf } from '#pki/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { sharedAdminLeaf } from './admin-certificates.ts'
import { sharedLeafName } from './certificate-names.ts'
import { heldSerials } from './held-certificates.ts'

/** Returns the certificates whose keys the host of this node has got, also those that it shares with other hosts. */
export function keysOfHost(store: PkiStore, node: NodeName): IssuedLeaf[] {
  const sharedAdmin = sharedAdminLeaf(store)?.serial
  return store.issued.filter(
    (leaf) =>
      !isUsersClient(leaf) && ([node, sharedLeafName].includes(holderName(leaf)) || leaf.serial === sharedAdmin),
  )
}

/**
 * Returns the keys of nodes whose hosts have none of them. Such a host is new or reinstalled, so the previous machine
 * or its disk may still have the keys. `isEarlier` is false for those that this run has issued.
 */
export function keysOfReplacedHosts(
  cluster: Cluster,
  store: PkiStore,
  observed: ObservedState,
  isEarlier: (leaf: IssuedLeaf) => boolean,
): IssuedLeaf[] {
  // If `pki/` records neither a present cluster (`formed`) nor an earlier one (`closed`), no host has got keys yet.
  const { formed, closed } = store.records
  if (cluster.tls.mode === 'off' || (formed === undefined && closed.length === 0)) return []
  return reachedHosts(observed).flatMap(([name, host]) => {
    // A host that has merely lost its files is still the same machine. It then has a bootstrap marker, a running
    // member, or a member that another tool has set up.
    const isSameMachine = (host.formed ?? host.process ?? host.found) !== undefined
    if (isSameMachine || cluster.nodes.every((node) => node.name !== name)) return []
    const keys = keysOfHost(store, name)
    const installed = heldSerials(cluster, host)
    if (keys.some(({ serial }) => installed.includes(serial))) return []
    // A node that never had a host has left nothing behind.
    const earlier = keys.filter((leaf) => isEarlier(leaf) && !store.isRevoked(leaf.serial))
    const isNew = formed?.members?.every((member) => member.name !== name) === true
    return isNew && earlier.every((leaf) => holderName(leaf) !== name) ? [] : earlier
  })
}

/**
 * Returns the keys of a joining node whose host has the peer certificate of another address. Such a host is a copy of
 * the former one, which has the same keys.
 */
export function keysOfCopiedHost(
  cluster: Cluster,
  store: PkiStore,
  observed: ObservedState,
  joins: NodeName,
): IssuedLeaf[] {
  const node = cluster.nodes.find(({ name }) => name === joins)
  const host = reached(observed, joins)
  const installed = host && certificatesInHostFile(host, layoutOf(cluster).peerCert)[0]
  if (node === undefined || installed === undefined || namesHost(installed, node.peer.address)) return []
  const keys = keysOfHost(store, joins)
  return keys.some(({ serial }) => serial === installed.serial)
    ? keys.filter(({ serial }) => !store.isRevoked(serial))
    : []
}

/**
 * Whether a host has the key of the controller's certificate. That certificate must be replaced, or a host that leaves
 * the cluster would keep a valid admin key.
 */
export function isControllerKeyOnHosts(cluster: Cluster, store: PkiStore, observed: ObservedState): boolean {
  const serial = store.leaf(ownClient, 'client')?.serial
  if (serial === undefined) return false
  return (
    sharedAdminLeaf(store) !== undefined ||
    reachedHosts(observed).some(([, host]) => heldSerials(cluster, host).includes(serial))
  )
}
