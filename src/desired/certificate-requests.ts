import { layoutOf } from '#deployed/layout.ts'
import { allowedByAll } from '#inventory/allowed-names.ts'
import type { Cluster, Endpoints, Node } from '#inventory/model.ts'
import { isAddress } from '#inventory/network/address.ts'
import { isLoopbackHost, isWildcard, listensOf } from '#inventory/network/urls.ts'
import { sourceAddresses, sourcesTowards } from '#observe/certificate-addresses.ts'
import type { ReachedHost } from '#observe/state.ts'
import { bundleOf, signedBy, type Certificate } from '#pki/certificate.ts'
import type { LeafRequest } from '#pki/leaf.ts'
import { hostAdminName, ownClient } from '#pki/own-client.ts'
import { proofCertificates } from '#pki/replacement-proof.ts'
import { sansOf } from '#pki/sans.ts'
import type { PkiStore, StoredLeaf } from '#pki/store.ts'
import { hostAdminLeaf } from './admin-certificates.ts'
import { admittingNames, peerCommonName } from './allowed-names.ts'
import { memberLeafName } from './certificate-names.ts'
import { clientSubject } from './client-certificate.ts'
import { bytesContent, type DesiredFile } from './file.ts'
import { dialLine } from './local-dial.ts'
import { admittedAsClients, isServerCaApart, serverChain } from './signed-certificates.ts'

/** Describes a certificate that the cluster needs. It is stored in `pki/` under `name`. */
export type NamedRequest = Omit<LeafRequest, 'notBefore'> & {
  name: string
  /** Optional names and addresses. They are left out if the CA does not allow them. */
  spare?: readonly string[]
  /** The only common names that members admit. */
  allowedCns?: readonly string[] | undefined
}

/** Names the client certificate of the controller. */
export const adminName = ownClient

/**
 * Describes all certificates that the cluster needs: a server and a peer certificate for the member of each reachable
 * host, admin certificates for this machine and each host, and those of the inventory's clients.
 */
export function leafRequests(cluster: Cluster, hosts: ReadonlyMap<string, ReachedHost>): NamedRequest[] {
  const { tls } = cluster
  if (tls.mode === 'off') return []
  const common = { subject: tls.subject, key: tls.key, days: tls.leafDays }
  const members = memberIdentities(cluster, hosts).flatMap(({ name, cn, names: sans, needed }) => {
    return (['server', 'peer'] as const).map((kind) => {
      // If a port admits only certain host names (`…-cert-allowed-hostname`), `admittingNames` adds one of them. The
      // server certificate needs one for the client port, because etcd's JSON gateway connects there with it.
      const allSans = [...sans, ...admittingNames(cluster, kind === 'peer' ? 'peer' : 'client', sans)]
      // If an external CA signs only server certificates, the gateway connects with the peer certificate instead.
      if (kind === 'peer' && isServerCaApart(cluster, undefined))
        allSans.push(...admittingNames(cluster, 'client', allSans))
      const request = { ...common, ...sansOf(allSans), kind, name }
      if (kind === 'server') return { ...request, cn, spare: optionalNames(allSans, needed.server) }
      const allowedCns = allowedByAll(cluster.nodes, 'peer-cert-allowed-cn')
      return { ...request, cn: peerCommonName(cluster, cn), spare: optionalNames(sans, needed.peer), allowedCns }
    })
  })
  const clientSans = sansOf(admittingNames(cluster, 'client', []))
  const clients = Object.entries(tls.clients).map(([name, { cn, days, ...subject }]) => {
    return {
      ...common,
      ...clientSubject(name, cn, { ...tls.subject, ...subject }),
      ...clientSans,
      kind: 'client' as const,
      name,
      days: days ?? tls.leafDays,
    }
  })
  // Each host has an admin key of its own, so that it can be revoked when the host leaves.
  const hostAdmins = cluster.nodes.filter(({ name }) => hosts.has(name)).map(({ name }) => hostAdminName(name))
  const admins = [adminName, ...hostAdmins].map((name) => {
    return { ...common, ...clientSans, kind: 'client' as const, name, cn: 'root' }
  })
  return [...members, ...admins, ...clients]
}

function optionalNames(names: readonly string[], needed: readonly string[]): string[] {
  const all = sansOf(names)
  const neededSans = sansOf(needed)
  const neededSet = new Set([...neededSans.dnsNames, ...neededSans.ipAddresses])
  return [...all.dnsNames, ...all.ipAddresses].filter((name) => !neededSet.has(name))
}

/** The names in a member's server and peer certificates. `names` are their SANs, and `name` is their name in `pki/`. */
interface Identity {
  name: string
  cn: string
  names: string[]
  /** The names that members and clients need to connect, and those that the inventory sets. */
  needed: Record<MemberKind, string[]>
}

type MemberKind = 'server' | 'peer'

/**
 * Returns one identity for each member, or a single one if the inventory lets all members share their certificates.
 * That shared one is left out unless all hosts are reachable, as it would lack the addresses of the others.
 */
function memberIdentities(cluster: Cluster, hosts: ReadonlyMap<string, ReachedHost>): Identity[] {
  const perMember = cluster.nodes.flatMap((node) => {
    const host = hosts.get(node.name)
    const name = memberLeafName(cluster, node.name)
    if (host === undefined) return []
    const needed = { server: leafNames(cluster, node, host, 'server'), peer: leafNames(cluster, node, host, 'peer') }
    return [{ name, cn: node.name, names: memberNames(cluster, node, host), needed }]
  })
  if (cluster.tls.certificates === 'each') return perMember
  const [first] = perMember
  if (first === undefined || perMember.length < cluster.nodes.length) return []
  const names = perMember.flatMap((one) => one.names)
  const needed = {
    server: perMember.flatMap((one) => one.needed.server),
    peer: perMember.flatMap((one) => one.needed.peer),
  }
  return [{ name: first.name, cn: cluster.name, names: [...new Set(names)], needed }]
}

/**
 * Returns the names that other members and clients use to connect to a member, and the addresses from which it connects
 * to other members. Connections on the host itself, by etcd's gateway or by `etcdctl`, add no name.
 */
export function neededNames(cluster: Cluster, node: Node, host: Pick<ReachedHost, 'addresses'>): string[] {
  // During a change of address, `formerly` has the old endpoints, and `named` says that certificates still need them.
  const clients = [node, ...(node.formerly?.named === true ? [node.formerly] : [])].map(({ client }) => client.address)
  return certifiable(cluster, node, [
    ...leafNames(cluster, node, host, 'peer'),
    ...clients,
    ...leafNames(cluster, node, host, 'server'),
  ])
}

/**
 * The part of `neededNames` for one certificate. A certificate that another tool has issued is kept if it has these.
 */
export function leafNames(
  cluster: Cluster,
  node: Node,
  host: Pick<ReachedHost, 'addresses'>,
  kind: MemberKind,
): string[] {
  const locations = [node, ...(node.formerly?.named === true ? [node.formerly] : [])]
  if (kind === 'server') {
    const isServedWithoutTls = (name: string): boolean => node.client.loopback === 'http' && isLoopbackHost(name)
    const advertised = locations.flatMap(({ client }) => client.advertise).filter((name) => !isServedWithoutTls(name))
    return certifiable(cluster, node, [...advertised, ...node.sans, ...cluster.tls.sans])
  }
  const others = cluster.nodes.filter(({ name }) => name !== node.name)
  const peers = others.flatMap((other) => [other, other.formerly ?? []].flat().map(({ peer }) => peer.address))
  return certifiable(cluster, node, [
    ...locations.map(({ peer }) => peer.address),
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

/**
 * Drops duplicates and wildcard addresses. With `tls.ipAddresses: false`, also drops the IP addresses that the
 * inventory does not list in `sans` or `advertise`.
 */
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
 * Returns the addresses that a certificate may contain or lack, so that no certificate is reissued for a floating
 * address that moves between hosts. The addresses of the inventory are excluded: if two members swap theirs, neither
 * may keep a certificate for the other.
 */
export function unsettledAddresses(cluster: Cluster, hosts: ReadonlyMap<string, ReachedHost>): string[] {
  const declared = new Set(cluster.nodes.flatMap((node) => [node, node.formerly ?? []].flat().flatMap(endpointNames)))
  return [...hosts.values()]
    .flatMap(({ addresses }) => addresses.map(({ address }) => address))
    .filter((address) => !declared.has(address))
}

/** Files that are installed together. */
export interface CertificateGroup {
  what: string
  files: DesiredFile[]
  /**
   * When the certificate was issued, as a revision of `pki/`, which rises with each change there. A group without a
   * certificate has none.
   */
  issue?: number
}

/**
 * Returns a member's files from `pki/`, in groups to install together. Certificates that have yet to be issued (`due`)
 * get a placeholder as their content. `proofs` are those of replaced clusters, which follow the peer certificate.
 */
export function certificateFiles(
  cluster: Cluster,
  node: Node,
  store: PkiStore | undefined,
  due: readonly Pick<NamedRequest, 'kind' | 'name'>[],
  proofs: readonly string[] = [],
): CertificateGroup[] {
  if (cluster.tls.mode === 'off') return []
  const layout = layoutOf(cluster)
  const { user, group, adminGroup } = cluster.service
  const groupReadable = { mode: 0o640, owner: 'root', group }
  const adminReadable = { mode: 0o640, owner: 'root', group: adminGroup }
  const trust = trustBundles(store)
  const leaf = (name: string, kind: NamedRequest['kind']): StoredLeaf | undefined =>
    due.some((each) => each.name === name && each.kind === kind) ? undefined : store?.leaf(name, kind)
  const serverCas = store === undefined ? trust.client : Buffer.from(bundleOf(store.trust().server))
  const name = memberLeafName(cluster, node.name)
  const etcdOnly = { mode: 0o600, owner: user, group }
  // A comment at the top of etcdctl's CA bundle tells the scripts on the host at which name to reach the member.
  const dialComment = dialLine(node, leaf(name, 'server')?.certificate)
  const isAdminDue = due.some((each) => each.name === hostAdminName(node.name))
  const adminLeaf = isAdminDue || store === undefined ? undefined : hostAdminLeaf(store, node.name)
  const admin = keyPairFiles(
    'admin certificate',
    adminLeaf,
    [layout.adminCert, layout.adminKey],
    [adminReadable, adminReadable],
  )
  return [
    {
      what: 'CA bundles and revocation lists',
      files: [
        certificateFile(layout.clientCa, trust.client, groupReadable),
        certificateFile(layout.peerCa, trust.peer, groupReadable),
        ...revocationListFiles(cluster, store),
      ],
    },
    keyPairFiles(
      'server certificate',
      leaf(name, 'server'),
      [layout.serverCert, layout.serverKey],
      [groupReadable, etcdOnly],
      serverChain(store, leaf(name, 'server')),
    ),
    keyPairFiles(
      'peer certificate',
      leaf(name, 'peer'),
      [layout.peerCert, layout.peerKey],
      [groupReadable, etcdOnly],
      proofChain(store, leaf(name, 'peer'), proofs),
    ),
    {
      ...admin,
      files: [
        certificateFile(layout.adminCa, Buffer.concat([Buffer.from(dialComment), serverCas]), adminReadable),
        ...admin.files,
      ],
    },
  ]
}

export function revocationListFiles(cluster: Cluster, store: PkiStore | undefined): DesiredFile[] {
  const { clientCrl, peerCrl } = layoutOf(cluster)
  const crl = store?.crl() ?? placeholder('revocation list')
  const rights = { mode: 0o640, owner: 'root', group: cluster.service.group }
  return [clientCrl, peerCrl].map((path) => certificateFile(path, crl, rights))
}

function proofChain(
  store: PkiStore | undefined,
  leaf: StoredLeaf | undefined,
  proofs: readonly string[],
): Certificate[] {
  if (leaf === undefined || proofs.length === 0) return []
  const issuer = store?.trust().peer.find((ca) => signedBy(leaf.certificate, ca))
  return issuer === undefined ? [] : proofCertificates(issuer, proofs)
}

function trustBundles(store: PkiStore | undefined): { client: Uint8Array; peer: Uint8Array } {
  if (store === undefined) return { client: placeholder('CA bundle'), peer: placeholder('CA bundle') }
  return { client: Buffer.from(bundleOf(admittedAsClients(store))), peer: Buffer.from(bundleOf(store.trust().peer)) }
}

/** Returns the CA bundles that etcd reads at its start. Their checksum is in the variable `DEPLOYED_TRUST`. */
export function trustBundleTexts(store: PkiStore | undefined): string[] {
  return Object.values(trustBundles(store)).map((bundle) => Buffer.from(bundle).toString())
}

type Rights = Pick<DesiredFile, 'mode' | 'owner' | 'group'>

/** Returns the files of a certificate and its key, with placeholders if it is not issued yet. */
function keyPairFiles(
  what: string,
  leaf: StoredLeaf | undefined,
  [certPath, keyPath]: [string, string],
  [certRights, keyRights]: [Rights, Rights],
  chain: readonly Certificate[] = [],
): CertificateGroup {
  const cert = leaf === undefined ? placeholder(what) : Buffer.from(bundleOf([leaf.certificate, ...chain]))
  const key = leaf === undefined ? placeholder(what) : Buffer.from(leaf.key.reveal())
  return {
    what,
    // Certificates that are not issued yet will all be issued together, so they share the number 0.
    issue: leaf?.revision ?? 0,
    files: [
      certificateFile(certPath, cert, certRights),
      { path: keyPath, ...keyRights, shows: 'secret', content: bytesContent(key) },
    ],
  }
}

function certificateFile(path: string, bytes: Uint8Array, rights: Rights): DesiredFile {
  return { path, ...rights, shows: 'certificate', content: bytesContent(bytes) }
}

function placeholder(what: string): Uint8Array {
  return Buffer.from(`${what} that up will make`)
}
