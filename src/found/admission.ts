import { atLeast } from '#etcd/releases/versions.ts'
import { signedBy, type Certificate } from '#pki/certificate.ts'
import { namesHost } from '#pki/names-host.ts'
import { readCrl } from '#pki/revocation/read-crl.ts'
import type { Revocation } from '#pki/state.ts'
import { certificateAt, fileOf, type CertificateFile, type UnmanagedEtcd } from './etcd.ts'
import type { UnmanagedSettings } from './settings.ts'

/**
 * One of the two ports of an etcd. The functions below tell which certificates a port presents and accepts, for an etcd
 * that etcd-deploy has not set up. They use its settings, and the certificate files that were read from its host.
 */
export type Port = 'client' | 'peer'

/** Whether a port with TLS demands a certificate. In 3.3, `trusted-ca-file` alone demands none, but `ca-file` does. */
export function demandsCertificate(settings: UnmanagedSettings, version: string, port: Port): boolean {
  const prefix = port === 'peer' ? 'peer-' : ''
  const demanding = atLeast(version, '3.4') ? 'trusted-ca-file' : 'ca-file'
  return settings[`${prefix}client-cert-auth`] === 'true' || settings[prefix + demanding] !== undefined
}

/** Whether etcd uses a client certificate's common name as the user. If not, a login needs a password. */
export function usesCommonNameAsUser({ settings }: UnmanagedEtcd): boolean {
  return settings['client-cert-auth'] === 'true' && settings['listen-client-urls']?.includes('https:') === true
}

/** The certificates in the CA files of a port. Without such a file, etcd trusts the CAs of its host. */
export function trustedAt(etcd: UnmanagedEtcd, port: Port): Certificate[] {
  const prefix = port === 'peer' ? 'peer-' : ''
  return ['trusted-ca-file', 'ca-file'].flatMap((flag) => certificateAt(etcd, fileOf(etcd, prefix + flag))?.chain ?? [])
}

/** The certificates that a port's revocation list (CRL) revokes. Undefined if it has a list that cannot be read. */
export function revokedAt(etcd: UnmanagedEtcd, port: Port): Revocation[] | undefined {
  const path = etcd.settings[`${port}-crl-file`]
  if (path === undefined) return []
  const list = etcd.revocationLists?.find((each) => each.path === path)
  try {
    return list && readCrl(Buffer.from(list.base64, 'base64')).revoked
  } catch {
    return undefined
  }
}

/** The revocations of both ports, as etcd-deploy has one list for both. */
export function revocationsOf(etcds: Iterable<UnmanagedEtcd>): Revocation[] {
  const all = [...etcds].flatMap((etcd) => [...(revokedAt(etcd, 'client') ?? []), ...(revokedAt(etcd, 'peer') ?? [])])
  return [...new Map(all.map((each) => [each.serial, each])).values()]
}

/**
 * Whether the client port accepts this certificate by its issuer, its serial number and its names. A restriction that
 * is not set, or cannot be read, accepts every certificate.
 */
export function admitsClientCertificate(etcd: UnmanagedEtcd, leaf: Certificate): boolean {
  const trusted = trustedAt(etcd, 'client')
  const allowed = (kind: string): string[] | undefined => etcd.settings[`client-cert-allowed-${kind}`]?.split(',')
  return (
    (trusted.length === 0 || trusted.some((ca) => signedBy(leaf, ca))) &&
    revokedAt(etcd, 'client')?.some(({ serial }) => serial === leaf.serial) !== true &&
    allowed('cn')?.includes(leaf.name.cn ?? '') !== false &&
    allowed('hostname')?.some((name) => namesHost(leaf, name.toLowerCase())) !== false
  )
}

/** The CA that has signed this certificate, by default that of the server. A bundle may begin with another one. */
export function issuerOf(etcd: UnmanagedEtcd, leaf = leafOf(etcd, 'client')): Certificate | undefined {
  return leaf && caFileOf(etcd, leaf)?.chain.find((ca) => ca.isCa && signedBy(leaf, ca))
}

/** The CA of the member's peer certificate, if it is another one than that of its server certificate. */
export function peerIssuerOf(etcd: UnmanagedEtcd): Certificate | undefined {
  const leaf = etcd.settings['listen-peer-urls']?.includes('https:') === true ? leafOf(etcd, 'peer') : undefined
  const issuer = leaf && issuerOf(etcd, leaf)
  return issuer?.fingerprint === issuerOf(etcd)?.fingerprint ? undefined : issuer
}

/** Finds the file with the CA that has signed `leaf`: first among etcd's own CA files, then among those beside them. */
export function caFileOf(etcd: UnmanagedEtcd, leaf: Certificate): CertificateFile | undefined {
  const trusted = ['trusted-ca-file', 'ca-file', 'peer-trusted-ca-file', 'peer-ca-file'].flatMap(
    (flag) => certificateAt(etcd, fileOf(etcd, flag)) ?? [],
  )
  return [...trusted, ...etcd.certificates].find(({ chain }) => chain.some((ca) => ca.isCa && signedBy(leaf, ca)))
}

/** The certificate that a port presents. */
export function leafOf(etcd: UnmanagedEtcd, port: Port): Certificate | undefined {
  return chainOf(etcd, port)[0]
}

/** The certificate that a port presents, followed by the rest of its chain. */
export function chainOf(etcd: UnmanagedEtcd, port: Port): readonly Certificate[] {
  return certificateAt(etcd, fileOf(etcd, port === 'peer' ? 'peer-cert-file' : 'cert-file'))?.chain ?? []
}
