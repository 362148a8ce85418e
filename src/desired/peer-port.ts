import { allowedByAll } from '#inventory/allowed-names.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import type { WireCredentials } from '#observe/network/tls-endpoints.ts'
import { isSameCa } from '#pki/certificate.ts'
import { namesHost } from '#pki/names-host.ts'
import { reservedPeerName } from '#pki/peer-name.ts'
import type { PeerNameStage } from '#pki/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { memberLeafName } from './certificate-names.ts'
import { adminName, type NamedRequest } from './certificate-requests.ts'
import { usableClients } from './revoked-clients.ts'

/**
 * Whom the peer port admits. etcd applies no roles there, so an admitted client can read and change everything. Clients
 * are kept out if peers have a CA of their own, or if members admit only the reserved name: a common name that only
 * peer certificates get.
 *
 * `by settings` means that the inventory restricts the port to certain names, but the listed `clients` have such a
 * name, or the `unlimited` members lack the restriction.
 */
export type PeerPortPolicy =
  | { admits: 'members' }
  | { admits: 'everyone' }
  | { admits: 'clients' }
  | { admits: 'by settings'; clients: string[]; unlimited: string[] }

export function peerPortOf({ tls, nodes }: Cluster, store: PkiStore | undefined): PeerPortPolicy {
  if (tls.mode === 'off') return { admits: 'everyone' }
  if (store !== undefined && hasPeerCa(store)) return { admits: 'members' }
  // `peerName` is `required` once the members admit only the common name that is reserved for peer certificates.
  if (!nodes.some(restrictsPeerNames)) return { admits: store?.peerName === 'required' ? 'members' : 'clients' }
  const unlimited = store?.peerName === 'required' ? [] : nodes.filter((node) => !restrictsPeerNames(node))
  const clients = store === undefined ? [] : admittedClients(nodes, store)
  if (unlimited.length + clients.length === 0) return { admits: 'members' }
  return { admits: 'by settings', clients, unlimited: unlimited.map(({ name }) => name) }
}

/**
 * Whether the reserved name must still be introduced to keep clients away from the peer port, as nothing else does. In
 * a cluster without TLS, the name takes effect at `tls enable`.
 */
export function needsPeerName({ nodes }: Cluster, store: PkiStore | undefined): boolean {
  return (
    !nodes.some(restrictsPeerNames) && (store === undefined || (store.peerName !== 'required' && !hasPeerCa(store)))
  )
}

/**
 * Gives a peer certificate the reserved name, unless the inventory allows other names. `stage` is undefined if the
 * cluster does not use that name, `issued` while the certificates get it, and `required` once members demand it.
 */
export function withPeerName(request: NamedRequest, { name }: Cluster, stage: PeerNameStage | undefined): NamedRequest {
  if (stage === undefined || request.kind !== 'peer' || request.allowedCns !== undefined) return request
  const cn = reservedPeerName(name)
  return { ...request, cn, allowedCns: [cn] }
}

/** Adds the setting that admits only the reserved name. etcd refuses it together with `peer-cert-allowed-hostname`. */
export function admittingPeers(node: Node, { name, tls, nodes }: Cluster, stage: PeerNameStage | undefined): Node {
  if (stage !== 'required' || tls.mode === 'off' || restrictsPeerNames(node)) return node
  const allowed = allowedByAll(nodes, 'peer-cert-allowed-cn')?.[0] ?? reservedPeerName(name)
  return { ...node, settings: { ...node.settings, 'peer-cert-allowed-cn': allowed } }
}

/** The certificates with which the controller connects to the ports of members, to inspect their TLS. */
export function wireCredentials(cluster: Cluster, store: PkiStore | undefined): WireCredentials | undefined {
  const admin = store?.leaf(adminName, 'client')
  if (admin === undefined || peerPortOf(cluster, store).admits === 'clients') return admin
  const peers = cluster.nodes.map(({ name }) => [name, store?.leaf(memberLeafName(cluster, name), 'peer')] as const)
  return { ...admin, peers: new Map(peers) }
}

function restrictsPeerNames({ settings }: Node): boolean {
  return settings['peer-cert-allowed-cn'] !== undefined || settings['peer-cert-allowed-hostname'] !== undefined
}

/** Whether peers have a CA of their own, which signs no client certificates. */
function hasPeerCa(store: PkiStore): boolean {
  const { peer, client } = store.trust()
  return !peer.some((ca) => client.some((other) => isSameCa(ca, other)))
}

function admittedClients(nodes: readonly Node[], store: PkiStore): string[] {
  const allowed = (flag: string): string[] => nodes.flatMap(({ settings }) => settings[flag]?.split(',') ?? [])
  return [adminName, ...usableClients(store)].filter((name) => {
    const certificate = store.leaf(name, 'client')?.certificate
    if (certificate === undefined) return false
    const hasHost = allowed('peer-cert-allowed-hostname').some((host) => namesHost(certificate, host.toLowerCase()))
    return hasHost || allowed('peer-cert-allowed-cn').includes(certificate.name.cn ?? '')
  })
}
