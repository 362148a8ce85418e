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
 * Whom the peer port admits. etcd applies no roles there, so an admitted client can read and change everything. `by
 * settings`: the inventory restricts the port to certain names, but the listed `clients` have such a name, or the
 * `unlimited` members lack the restriction.
 */
export type PeerPort =
  | { admits: 'members' }
  | { admits: 'everyone' }
  | { admits: 'clients' }
  | { admits: 'by settings'; clients: string[]; unlimited: string[] }

export function peerPortOf({ tls, nodes }: Cluster, store: PkiStore | undefined): PeerPort {
  if (tls.mode === 'off') return { admits: 'everyone' }
  if (store !== undefined && hasPeerCa(store)) return { admits: 'members' }
  if (!nodes.some(hasOwnLimit)) return { admits: store?.peerName === 'required' ? 'members' : 'clients' }
  const unlimited = store?.peerName === 'required' ? [] : nodes.filter((node) => !hasOwnLimit(node))
  const clients = store === undefined ? [] : admittedClients(nodes, store)
  if (unlimited.length + clients.length === 0) return { admits: 'members' }
  return { admits: 'by settings', clients, unlimited: unlimited.map(({ name }) => name) }
}

/**
 * Returns true if the reserved name is needed to keep clients away from the peer port. In a cluster without TLS, the
 * name takes effect at `tls enable`.
 */
export function needsPeerName({ nodes }: Cluster, store: PkiStore | undefined): boolean {
  return !nodes.some(hasOwnLimit) && (store === undefined || (store.peerName !== 'required' && !hasPeerCa(store)))
}

/** Gives a peer certificate the reserved name, unless the inventory allows other names. */
export function withPeerName(request: NamedRequest, { name }: Cluster, stage: PeerNameStage | undefined): NamedRequest {
  if (stage === undefined || request.kind !== 'peer' || request.allowedCns !== undefined) return request
  const cn = reservedPeerName(name)
  return { ...request, cn, allowedCns: [cn] }
}

/** Adds the setting that admits only the reserved name. etcd refuses it together with `peer-cert-allowed-hostname`. */
export function admittingPeers(node: Node, { name, tls, nodes }: Cluster, stage: PeerNameStage | undefined): Node {
  if (stage !== 'required' || tls.mode === 'off' || hasOwnLimit(node)) return node
  const allowed = allowedByAll(nodes, 'peer-cert-allowed-cn')?.[0] ?? reservedPeerName(name)
  return { ...node, settings: { ...node.settings, 'peer-cert-allowed-cn': allowed } }
}

/** The certificates with which the controller looks at the ports of members. */
export function wireCredentials(cluster: Cluster, store: PkiStore | undefined): WireCredentials | undefined {
  const admin = store?.leaf(adminName, 'client')
  if (admin === undefined || peerPortOf(cluster, store).admits === 'clients') return admin
  const peers = cluster.nodes.map(({ name }) => [name, store?.leaf(memberLeafName(cluster, name), 'peer')] as const)
  return { ...admin, peers: new Map(peers) }
}

function hasOwnLimit({ settings }: Node): boolean {
  return settings['peer-cert-allowed-cn'] !== undefined || settings['peer-cert-allowed-hostname'] !== undefined
}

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
