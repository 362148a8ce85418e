import { layoutOf } from '#deployed/layout.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import type { Certificate } from '#pki/certificate.ts'
import { daysLeft, isDue } from '#pki/reissue.ts'
import { certificatesInHostFile } from './certificates-in.ts'
import { followsLifetime } from './follows-lifetime.ts'
import type { ObservedHandshake, ObservedWire } from './network/tls-endpoints.ts'
import { reached, type ObservedState } from './state.ts'

/** The serial number and expiry of a member's server or peer certificate. */
export interface CertificateStatus {
  use: 'server' | 'peer'
  /** `file` means the certificate on the host's disk, because the one that the member presents is unknown. */
  seen: 'served' | 'file' | 'not-seen'
  /** Why the presented certificate is unknown. */
  notServed: string | null
  serial: string | null
  notAfter: string | null
  /** Full days until it expires. Negative if it has expired. */
  daysLeft: number | null
  /**
   * True if the certificate expires within 30 days, or within a year if it is long-lived. If the command `maintain` or
   * an external CA renews certificates, short lifetimes are normal, so it must also be in the last quarter of its life.
   */
  due: boolean
}

/** Where the certificates are seen: `observed` has the files of the hosts, and `wire` the results of TLS handshakes. */
interface CertificateSources {
  cluster: Cluster
  observed: ObservedState
  wire: ReadonlyMap<NodeName, ObservedWire>
  now: Date
}

/** Returns the certificates that a member presents, or those on its disk if the connection failed. */
export function memberCertificates(reading: CertificateSources, name: string): CertificateStatus[] {
  const { cluster, wire } = reading
  if (cluster.tls.mode === 'off' || !cluster.nodes.some((node) => node.name === name)) return []
  return memberUses.map((use) =>
    certificateStatus(use, wire.get(name)?.[use], installedFor(reading, name, use), reading),
  )
}

export const memberUses = ['server', 'peer'] as const
type Use = (typeof memberUses)[number]

export function certificatePath({ cluster }: CertificateSources, use: Use): string {
  return layoutOf(cluster)[use === 'server' ? 'serverCert' : 'peerCert']
}

/** The certificates in the host's file for this use. Empty if the host was not reached. */
export function installedFor(reading: CertificateSources, host: string, use: Use): Certificate[] {
  return certificatesOnDisk(reading, host, certificatePath(reading, use))
}

/** When the certificate expires, and whether its renewal is due. */
export function validity(
  certificate: Certificate,
  reading: CertificateSources,
  isDueAt = isDue,
): { notAfter: string; daysLeft: number; due: boolean } {
  const { now } = reading
  const due = isDueAt(certificate, now, followsLifetime(reading))
  return { notAfter: certificate.notAfter.toISOString(), daysLeft: daysLeft(certificate, now), due }
}

export function certificatesOnDisk(
  { observed }: Pick<CertificateSources, 'observed'>,
  host: string,
  path: string,
): Certificate[] {
  const reachedHost = reached(observed, host)
  return reachedHost === undefined ? [] : certificatesInHostFile(reachedHost, path)
}

function certificateStatus(
  use: Use,
  served: ObservedHandshake | undefined,
  [file]: Certificate[],
  reading: CertificateSources,
): CertificateStatus {
  if (served?.kind === 'served') {
    const { certificate } = served
    return { use, seen: 'served', notServed: null, serial: certificate.serial, ...validity(certificate, reading) }
  }
  const notServed = served?.why ?? 'not checked'
  if (file === undefined)
    return { use, seen: 'not-seen', notServed, serial: null, notAfter: null, daysLeft: null, due: false }
  return { use, seen: 'file', notServed, serial: file.serial, ...validity(file, reading) }
}
