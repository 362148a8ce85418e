import { layoutOf } from '../etcd/layout.ts'
import { readCertificates, type Certificate } from '../pki/certificate.ts'
import { daysLeft, isDue } from '../pki/reissue.ts'
import { reached } from './state.ts'
import type { CertificateDue, CertificateStatus } from '../features/status/model.ts'
import type { StatusReading } from '../features/status/reading.ts'
import type { ServedSeen } from './network/tls-endpoints.ts'

/** Returns the certificates that a member presents, or those on its disk if the connection failed. */
export function certificates(reading: StatusReading, name: string): CertificateStatus[] {
  const { cluster, wire, now } = reading
  if (cluster.tls.mode === 'off' || !cluster.nodes.some((node) => node.name === name)) return []
  return uses.map((use) => certificateStatus(use, wire.get(name)?.[use], ofMember(reading, name, use), now))
}

/** Lists certificates that expire soon: those that members present, and the admin and CA certificates on the hosts. */
export function certificatesDue(reading: StatusReading): CertificateDue[] {
  const { cluster, now } = reading
  if (cluster.tls.mode === 'off') return []
  const at = layoutOf(cluster)
  const due = cluster.nodes.flatMap(({ name: host }) => {
    const ofHost = (use: 'admin' | 'CA', path: string) =>
      lastOf(onDisk(reading, host, path)).map((certificate) => ({ use, ...validity(certificate, now) }))
    const all = [
      ...certificates(reading, host),
      ...ofHost('admin', at.adminCert),
      ...ofHost('CA', at.peerCa),
      ...ofHost('CA', at.clientCa),
    ]
    return all.flatMap(({ use, notAfter, daysLeft: days, due: isDue }) =>
      isDue && notAfter !== null && days !== null ? [{ host, use, notAfter, daysLeft: days }] : [],
    )
  })
  return due.filter((one, index) => due.findIndex((other) => isSame(one, other)) === index)
}

/** Warns of members that present another certificate than the one on their disk. */
export function unexpectedCertificates(reading: StatusReading): { host: string; message: string; next: string[] }[] {
  const pairs = reading.cluster.nodes.flatMap(({ name: host }) => uses.map((use) => ({ host, use })))
  return pairs.flatMap(({ host, use }) => {
    // Until its conversion, it uses files of another tool.
    if (reached(reading.seen, host)?.found !== undefined) return []
    const served = reading.wire.get(host)?.[use]
    const [file] = ofMember(reading, host, use)
    if (served?.kind !== 'served' || file === undefined || served.certificate.fingerprint === file.fingerprint)
      return []
    const path = pathOf(reading, use)
    const message = `it presents another ${use} certificate (serial ${served.certificate.serial}) than the one in ${path} (serial ${file.serial})`
    const next = ['etcd reads the file at every handshake, so check whether another program uses the port']
    return [{ host, message, next }]
  })
}

const uses = ['server', 'peer'] as const
type Use = (typeof uses)[number]

function pathOf({ cluster }: StatusReading, use: Use): string {
  return layoutOf(cluster)[use === 'server' ? 'serverCert' : 'peerCert']
}

function ofMember(reading: StatusReading, host: string, use: Use): Certificate[] {
  return onDisk(reading, host, pathOf(reading, use))
}

function certificateStatus(
  use: Use,
  served: ServedSeen | undefined,
  [file]: Certificate[],
  now: Date,
): CertificateStatus {
  if (served?.kind === 'served') {
    const { certificate } = served
    return { use, seen: 'served', notServed: null, serial: certificate.serial, ...validity(certificate, now) }
  }
  const notServed = served?.why ?? 'not checked'
  if (file === undefined)
    return { use, seen: 'not-seen', notServed, serial: null, notAfter: null, daysLeft: null, due: false }
  return { use, seen: 'file', notServed, serial: file.serial, ...validity(file, now) }
}

function validity(certificate: Certificate, now: Date): { notAfter: string; daysLeft: number; due: boolean } {
  const { notAfter } = certificate
  return { notAfter: notAfter.toISOString(), daysLeft: daysLeft(certificate, now), due: isDue(certificate, now) }
}

function onDisk({ seen }: StatusReading, host: string, path: string): Certificate[] {
  const text = reached(seen, host)?.files.get(path)?.text
  if (text === undefined) return []
  try {
    return readCertificates(text)
  } catch {
    return []
  }
}

/** Returns the certificate of a bundle that expires last. During a CA rotation, the old CA may expire. */
function lastOf(bundle: Certificate[]): Certificate[] {
  return bundle.toSorted((a, b) => b.notAfter.getTime() - a.notAfter.getTime()).slice(0, 1)
}

/** Treats the CA and admin certificates of all hosts as one, so that each is reported once. */
function isSame(one: CertificateDue, other: CertificateDue): boolean {
  if (one.use !== other.use || one.notAfter !== other.notAfter) return false
  return one.use === 'CA' || one.use === 'admin' || one.host === other.host
}
