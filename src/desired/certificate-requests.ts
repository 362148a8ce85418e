import { layoutOf } from '#deployed/layout.ts'
import { allowedByAll } from '#inventory/allowed-names.ts'
import type { Cluster, Endpoints, Node } from '#inventory/model.ts'
import { isAddress } from '#inventory/network/address.ts'
import { isLoopbackHost, isWildcard, listensOf } from '#inventory/network/urls.ts'
import { sourceAddresses, sourcesTowards } from '#observe/certificate-addresses.ts'
import type { ReachedHost } from '#observe/state.ts'
import { bundleOf, type Certificate } from '#pki/certificate.ts'
import type { LeafRequest } from '#pki/leaf.ts'
import { ownClient } from '#pki/own-client.ts'
import { sansOf } from '#pki/sans.ts'
import type { PkiStore, StoredLeaf } from '#pki/store.ts'
import { admittingNames, peerCommonName } from './allowed-names.ts'
import { memberLeafName } from './certificate-names.ts'
import { clientSubject } from './client-certificate.ts'
import { bytesContent, type DesiredFile } from './file.ts'
import { dialLine } from './local-dial.ts'
import { admittedAsClients, isServerCaApart, serverChain } from './signed-certificates.ts'

export type NamedRequest = Omit<LeafRequest, 'notBefore'> & {
  name: string
  /** Optional names and addresses. They are left out if the CA does not allow them. */
  spare?: readonly string[]
  /** The only common names that members admit. */
  allowedCns?: readonly string[] | undefined
}

/** Names the client certificate of `etcdctl` on the hosts. Its user in etcd is root, which has all permissions. */
export const adminName = ownClient

export function leafRequests(cluster: Cluster, hosts: ReadonlyMap<string, ReachedHost>): NamedRequest[] {
  const { tls } = cluster
  if (tls.mode === 'off') return []
  const common = { subject: tls.subject, key: tls.key, days: tls.leafDays }
  const members = memberIdentities(cluster, hosts).flatMap(({ name, cn, names, needed }) => {
    return (['server', 'peer'] as const).map((kind) => {
      // etcd's gateway connects to the client port with the server certificate.
      const all = [...names, ...admittingNames(cluster, kind === 'peer' ? 'peer' : 'client', names)]
      // If a signer signs only server certificates, the gateway connects with the peer certificate instead.
      if (kind === 'peer' && isServerCaApart(cluster, undefined)) all.push(...admittingNames(cluster, 'client', all))
      const request = { ...common, ...sansOf(all), kind, name }
      if (kind === 'server') return { ...request, cn, spare: spareNames(all, needed.server) }
      const allowedCns = allowedByAll(cluster.nodes, 'peer-cert-allowed-cn')
      return { ...request, cn: peerCommonName(cluster, cn), spare: spareNames(names, needed.peer), allowedCns }
    })
  })
  const clientNames = sansOf(admittingNames(cluster, 'client', []))
  const clients = Object.entries(tls.clients).map(([name, { cn, days, ...subject }]) => {
    return {
      ...common,
      ...clientSubject(name, cn, { ...tls.subject, ...subject }),
      ...clientNames,
      kind: 'client' as const,
      name,
      days: days ?? tls.leafDays,
    }
  })
  return [...members, { ...common, ...clientNames, kind: 'client', name: adminName, cn: 'root' }, ...clients]
}

function spareNames(names: readonly string[], needed: readonly string[]): string[] {
  const [all, kept] = [sansOf(names), sansOf(needed)]
  const stay = new Set([...kept.dnsNames, ...kept.ipAddresses])
  return [...all.dnsNames, ...all.ipAddresses].filter((name) => !stay.has(name))
}

interface Identity {
  name: string
  cn: string
  names: string[]
  /** The names that members and clients need to connect, and those that the inventory sets. */
  needed: Record<MemberKind, string[]>
}

type MemberKind = 'server' | 'peer'

/** A shared certificate needs all hosts to be reachable: it would be invalid for a member with unknown addresses. */
function memberIdentities(cluster: Cluster, hosts: ReadonlyMap<string, ReachedHost>): Identity[] {
  const each = cluster.nodes.flatMap((node) => {
    const host = hosts.get(node.name)
    const name = memberLeafName(cluster, node.name)
    if (host === undefined) return []
    const needed = { server: leafNames(cluster, node, host, 'server'), peer: leafNames(cluster, node, host, 'peer') }
    return [{ name, cn: node.name, names: memberNames(cluster, node, host), needed }]
  })
  if (cluster.tls.certificates === 'each') return each
  const [first] = each
  if (first === undefined || each.length < cluster.nodes.length) return []
  const names = each.flatMap((one) => one.names)
  const needed = { server: each.flatMap((one) => one.needed.server), peer: each.flatMap((one) => one.needed.peer) }
  return [{ name: first.name, cn: cluster.name, names: [...new Set(names)], needed }]
}

/**
 * Returns the names that other members and clients use to connect to a member, and the addresses from which it connects
 * to other members. etcd's own gateway needs none, as it does not check the server's name. For `etcdctl` on the host,
 * see `dialLine`.
 */
export function neededNames(cluster: Cluster, node: Node, host: Pick<ReachedHost, 'addresses'>): string[] {
  const clients = [node, ...(node.formerly?.named === true ? [node.formerly] : [])].map(({ client }) => client.address)
  return certifiable(cluster, node, [
    ...leafNames(cluster, node, host, 'peer'),
    ...clients,
    ...leafNames(cluster, node, host, 'server'),
  ])
}

/** The part of `neededNames` for one certificate. A certificate of another tool is kept if it has these names. */
export function leafNames(
  cluster: Cluster,
  node: Node,
  host: Pick<ReachedHost, 'addresses'>,
  kind: MemberKind,
): string[] {
  const at = [node, ...(node.formerly?.named === true ? [node.formerly] : [])]
  if (kind === 'server') {
    const isPlain = (name: string): boolean => node.client.loopback === 'http' && isLoopbackHost(name)
    const advertised = at.flatMap(({ client }) => client.advertise).filter((name) => !isPlain(name))
    return certifiable(cluster, node, [...advertised, ...node.sans, ...cluster.tls.sans])
  }
  const others = cluster.nodes.filter(({ name }) => name !== node.name)
  const peers = others.flatMap((other) => [other, other.formerly ?? []].flat().map(({ peer }) => peer.address))
  return certifiable(cluster, node, [
    ...at.map(({ peer }) => peer.address),
    ...sourcesTowards(host, peers),
    ...node.sans,
  ])
}

/** Returns all names that can lead to a member, and all addresses from which it can connect to peers. */
function memberNames(cluster: Cluster, node: Node, host: ReachedHost): string[] {
  const names = [
    node.name,
    ...host.hostNames,
    'localhost',
    '127.0.0.1',
    '::1',
    ...endpointNames(node),
    ...(node.formerly?.named === true ? endpointNames(node.formerly) : []),
    ...sourceAddresses(host),
    ...node.sans,
    ...cluster.tls.sans,
  ]
  return certifiable(cluster, node, names)
}

/** With `tls.ipAddresses: false`, a certificate contains only those addresses that the inventory names for it. */
function certifiable({ tls }: Cluster, node: Node, names: readonly string[]): string[] {
  const isKept = (name: string): boolean =>
    tls.ipAddresses !== false ||
    !isAddress(name) ||
    [...node.sans, ...tls.sans, ...node.client.advertise].includes(name)
  return [...new Set(names)].filter((name) => !isWildcard(name) && isKept(name))
}

function endpointNames({ peer, client }: Endpoints): string[] {
  return [peer.address, ...listensOf(peer), client.address, ...listensOf(client), ...client.advertise]
}

/**
 * Returns addresses that a certificate can contain but need not. So no certificate is reissued for an address that
 * moves between hosts. The addresses of the inventory are excluded: if two members swap theirs, neither may keep a
 * certificate for the other.
 */
export function unsettledAddresses(cluster: Cluster, hosts: ReadonlyMap<string, ReachedHost>): string[] {
  const settled = new Set(cluster.nodes.flatMap((node) => [node, node.formerly ?? []].flat().flatMap(endpointNames)))
  return [...hosts.values()]
    .flatMap(({ addresses }) => addresses.map(({ address }) => address))
    .filter((address) => !settled.has(address))
}

/** Files that are installed together. */
export interface CertificateGroup {
  what: string
  files: DesiredFile[]
  /** The revision of `pki/` that issued the certificate. A group of only CAs and revocation lists has none. */
  issue?: number
}

/** Returns a member's files from `pki/`, in groups to install together. Certificates in `due` get placeholders. */
export function certificateFiles(
  cluster: Cluster,
  node: Node,
  store: PkiStore | undefined,
  due: readonly Pick<NamedRequest, 'kind' | 'name'>[],
): CertificateGroup[] {
  if (cluster.tls.mode === 'off') return []
  const at = layoutOf(cluster)
  const { user, group, adminGroup } = cluster.service
  const shared = { mode: 0o640, owner: 'root', group }
  const admins = { mode: 0o640, owner: 'root', group: adminGroup }
  const trust = trustBundles(store)
  const leaf = (name: string, kind: NamedRequest['kind']): StoredLeaf | undefined =>
    due.some((each) => each.name === name && each.kind === kind) ? undefined : store?.leaf(name, kind)
  const servers = store === undefined ? trust.client : Buffer.from(bundleOf(store.trust().server))
  const crl = store?.crl() ?? standIn('revocation list')
  const name = memberLeafName(cluster, node.name)
  const members = { mode: 0o600, owner: user, group }
  const dialed = dialLine(node, leaf(name, 'server')?.certificate)
  const admin = pair('admin certificate', leaf(adminName, 'client'), [at.adminCert, at.adminKey], [admins, admins])
  return [
    {
      what: 'CA bundles and revocation lists',
      files: [
        certificate(at.clientCa, trust.client, shared),
        certificate(at.peerCa, trust.peer, shared),
        certificate(at.clientCrl, crl, shared),
        certificate(at.peerCrl, crl, shared),
      ],
    },
    pair(
      'server certificate',
      leaf(name, 'server'),
      [at.serverCert, at.serverKey],
      [shared, members],
      serverChain(store, leaf(name, 'server')),
    ),
    pair('peer certificate', leaf(name, 'peer'), [at.peerCert, at.peerKey], [shared, members]),
    {
      ...admin,
      files: [certificate(at.adminCa, Buffer.concat([Buffer.from(dialed), servers]), admins), ...admin.files],
    },
  ]
}

function trustBundles(store: PkiStore | undefined): { client: Uint8Array; peer: Uint8Array } {
  if (store === undefined) return { client: standIn('CA bundle'), peer: standIn('CA bundle') }
  return { client: Buffer.from(bundleOf(admittedAsClients(store))), peer: Buffer.from(bundleOf(store.trust().peer)) }
}

/** The bundles whose checksum a member's process has in `DEPLOYED_TRUST`. */
export function trustTexts(store: PkiStore | undefined): string[] {
  return Object.values(trustBundles(store)).map((bundle) => Buffer.from(bundle).toString())
}

type Rights = Pick<DesiredFile, 'mode' | 'owner' | 'group'>

function pair(
  what: string,
  leaf: StoredLeaf | undefined,
  [certPath, keyPath]: [string, string],
  [certRights, keyRights]: [Rights, Rights],
  chain: readonly Certificate[] = [],
): CertificateGroup {
  const cert = leaf === undefined ? standIn(what) : Buffer.from(bundleOf([leaf.certificate, ...chain]))
  const key = leaf === undefined ? standIn(what) : Buffer.from(leaf.key.reveal())
  return {
    what,
    // Certificates that are not issued yet will all be issued together.
    issue: leaf?.revision ?? 0,
    files: [
      certificate(certPath, cert, certRights),
      { path: keyPath, ...keyRights, shows: 'secret', content: bytesContent(key) },
    ],
  }
}

function certificate(path: string, bytes: Uint8Array, rights: Rights): DesiredFile {
  return { path, ...rights, shows: 'certificate', content: bytesContent(bytes) }
}

function standIn(what: string): Uint8Array {
  return Buffer.from(`${what} that up will make`)
}
