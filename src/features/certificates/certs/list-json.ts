import type { Certificate } from '#pki/certificate.ts'
import { daysLeft } from '#pki/reissue.ts'
import type { PkiStore } from '#pki/store.ts'
import type { CertificateEntry } from './entry.ts'
import type { ObservedCertificates } from './observe-certificates.ts'

/** The output of `certs list --json`. A value that does not exist is `null`. */
export interface CertificatesJson {
  v: 1
  type: 'certificates'
  cluster: string
  time: string
  /** The revision of `pki/`. */
  revision: number
  /** The numbers of the issuing CA, of all trusted CAs, and of the imported CA that is not in use yet. */
  ca: { issues: number; trusted: readonly number[]; imported: number | null }
  revocationList: { revoked: number; nextUpdate: string }
  certificates: ListedCertificate[]
  /** Certificates that could not be read, and why. */
  notSeen: ObservedCertificates['notSeen']
}

export interface ListedCertificate extends Pick<CertificateEntry, 'use' | 'name' | 'state' | 'mismatches'> {
  /** The number of the CA that signed it; for a CA, its own number. */
  generation: number | null
  pki: CertificateFacts | null
  /** The copies that hosts have or serve. For a CA, `file` contains it. */
  seen: ({ host: string; where: 'disk' | 'served'; file?: string } & CertificateFacts)[]
  /** Whether it expires within `--max-days`. */
  due: boolean
}

export interface CertificateFacts {
  subject: string
  issuer: string
  sans: string[]
  serial: string
  fingerprint: string
  key: string
  notBefore: string
  notAfter: string
  /** Negative if the certificate has expired. */
  daysLeft: number
}

export function listJson(
  cluster: string,
  store: PkiStore,
  entries: readonly CertificateEntry[],
  due: readonly CertificateEntry[],
  { now, notSeen }: { now: Date; notSeen: ObservedCertificates['notSeen'] },
): CertificatesJson {
  return {
    v: 1,
    type: 'certificates',
    cluster,
    time: now.toISOString(),
    revision: store.revision,
    ca: { issues: store.generation, trusted: store.trusted, imported: store.importedTarget ?? null },
    revocationList: { revoked: store.revoked.length, nextUpdate: store.crlNextUpdate.toISOString() },
    certificates: entries.map((entry) => ({
      use: entry.use,
      name: entry.name,
      state: entry.state,
      generation: entry.generation ?? null,
      pki: entry.inPki === undefined ? null : facts(entry.inPki, now),
      seen: entry.seen.map(({ host, where, use, name, certificate }) => ({
        host,
        where,
        ...(use === 'CA' && { file: name }),
        ...facts(certificate, now),
      })),
      mismatches: entry.mismatches,
      due: due.includes(entry),
    })),
    notSeen,
  }
}

/** Lists the certificates in use, in `pki/` or on a host, that expire within `maxDays`. */
export function dueEntries(entries: readonly CertificateEntry[], maxDays: number, now: Date): CertificateEntry[] {
  return entries.filter((entry) => {
    const inUse = ['issuing', 'trusted', 'current'].includes(entry.state) ? entry.inPki : undefined
    const all = [...(inUse ? [inUse] : []), ...entry.seen.map(({ certificate }) => certificate)]
    return all.some((certificate) => daysLeft(certificate, now) < maxDays)
  })
}

function facts(certificate: Certificate, now: Date): CertificateFacts {
  const { subject, issuer, dnsNames, ipAddresses, serial, fingerprint, key, notBefore, notAfter } = certificate
  return {
    subject,
    issuer,
    sans: [...dnsNames, ...ipAddresses],
    serial,
    fingerprint,
    key,
    notBefore: notBefore.toISOString(),
    notAfter: notAfter.toISOString(),
    daysLeft: daysLeft(certificate, now),
  }
}
