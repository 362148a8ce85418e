import { layoutOf } from '#deployed/layout.ts'
import type { Cluster } from '#inventory/model.ts'
import type { Certificate } from '#pki/certificate.ts'
import { namesHost } from '#pki/names-host.ts'
import { reissueReasons } from '#pki/reissue.ts'
import type { PkiStore, StoredLeaf } from '#pki/store.ts'
import { admittingNames } from './allowed-names.ts'
import type { NamedRequest } from './certificate-requests.ts'

/**
 * Whether a member or client could not connect with a certificate that another CA or tool has issued. The names in
 * `spare` are optional.
 */
export function lacksNeeded(certificate: Certificate, { spare = [], ...desired }: NamedRequest): boolean {
  if (desired.allowedCns?.includes(certificate.name.cn ?? '') === false) return true
  return [...desired.dnsNames, ...desired.ipAddresses].some(
    (name) => !namesHost(certificate, name) && !spare.includes(name),
  )
}

/** Whether an external signer (`tls.signer`) signs this kind of certificate, instead of the CA in `pki/`. */
export function isSignedElsewhere(store: PkiStore, { kind }: Pick<NamedRequest, 'kind'>): boolean {
  return store.signerCa()?.kinds?.includes(kind) === true
}

/** With `tls.signer.names: 'needed'`, leaves out names such as localhost, which many CAs refuse. */
export function narrowedRequest(request: NamedRequest, cluster: Cluster): NamedRequest {
  if (cluster.pki.signer?.names !== 'needed') return request
  const admitting = admittingNames(cluster, request.kind === 'peer' ? 'peer' : 'client', [])
  const isKept = (name: string): boolean => request.spare?.includes(name) !== true || admitting.includes(name)
  return { ...request, dnsNames: request.dnsNames.filter(isKept), ipAddresses: request.ipAddresses.filter(isKept) }
}

/**
 * Compares a certificate from an external CA with the inventory. `unusable`: something does not work until it is
 * replaced. `outdated`: it works, but a new one would have other names, another subject or another type of key.
 * `mayName` has the addresses that it may contain or lack.
 */
export function fitOf(
  leaf: StoredLeaf,
  request: NamedRequest,
  { ca, mayName }: { ca: Certificate; mayName: ReadonlySet<string> },
): 'fits' | 'outdated' | 'unusable' {
  const { certificate, requested } = leaf
  if (lacksNeeded(certificate, request)) return 'unusable'
  // `requested` is what we asked the signer for. A certificate without it was adopted from another tool, and stays
  // until the next rotation.
  if (requested === undefined) return 'fits'
  if (request.kind === 'client' && requested.cn !== request.cn) return 'unusable'
  return reissueReasons(asRequested(leaf), { ...request, ca, mayName }).length > 0 ? 'outdated' : 'fits'
}

/** Returns the certificate as it was requested, without what its signer has added or changed. */
export function asRequested(leaf: StoredLeaf): StoredLeaf {
  if (leaf.requested === undefined) return leaf
  const { cn, subject, dnsNames, ipAddresses } = leaf.requested
  return { ...leaf, certificate: { ...leaf.certificate, name: { ...subject, cn }, dnsNames, ipAddresses, usages: [] } }
}

/**
 * Returns the intermediate CAs that follow a server certificate of the signer in its file. A client needs them if it
 * trusts only the company's root.
 */
export function serverChain(store: PkiStore | undefined, leaf: StoredLeaf | undefined): Certificate[] {
  const ca = leaf && store?.signerCa(leaf.ca)
  if (ca === undefined) return []
  return [ca.certificate, ...(ca.chain ?? [])].filter(({ subject, issuer }) => subject !== issuer)
}

/**
 * Returns true if a signer signs only server certificates, now or on either side of a rotation. Members then reject a
 * client that presents a server certificate.
 */
export function isServerCaApart({ pki }: Cluster, store: PkiStore | undefined): boolean {
  return store === undefined ? pki.signer?.for.includes('client') === false : signsOnlyServers(store)
}

/**
 * Returns the CAs that the client port trusts. If the signer signs only server certificates, etcd's JSON gateway
 * connects to that port with the peer certificate. A separate CA of the peers is then trusted too, which is harmless,
 * as peers may do everything anyway.
 */
export function admittedAsClients(store: PkiStore): Certificate[] {
  const { client, peer } = store.trust()
  const peerOnlyCas = peer.filter((ca) => !client.some(({ fingerprint }) => fingerprint === ca.fingerprint))
  return signsOnlyServers(store) ? [...client, ...peerOnlyCas] : client
}

/**
 * Makes etcd's JSON gateway connect to its member with the peer certificate, which our own CA has signed. By default,
 * the gateway uses the server certificate.
 */
export function gatewayVariables(cluster: Cluster, store: PkiStore | undefined): Record<string, string> {
  if (cluster.tls.mode !== 'mutual' || !isServerCaApart(cluster, store)) return {}
  const { peerCert, peerKey } = layoutOf(cluster)
  return { ETCD_CLIENT_CERT_FILE: peerCert, ETCD_CLIENT_KEY_FILE: peerKey }
}

function signsOnlyServers(store: PkiStore): boolean {
  return store.trusted.some((ca) => store.signerCa(ca)?.kinds?.includes('client') === false)
}
