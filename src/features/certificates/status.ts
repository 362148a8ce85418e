import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import {
  certificatePath,
  certificatesOnDisk,
  installedFor,
  memberCertificates,
  memberUses,
  validity,
} from '#observe/member-certificates.ts'
import { reached, reachedHosts } from '#observe/state.ts'
import type { Certificate } from '#pki/certificate.ts'
import { isDue, isDueByHand } from '#pki/reissue.ts'
import type { PkiStore } from '#pki/store.ts'
import type { StatusFacts, StatusSection, StatusWarning } from '#session/status-section.ts'
import type { Colors } from '#ui/colors.ts'
import { markedLine } from '#ui/marked-line.ts'
import { expiryText } from '#ui/units.ts'
import { unrecordedWarnings } from './rotate/unrecorded.ts'
import { tooShortWarnings } from './too-short.ts'

export interface CertificateDue {
  host: string
  use: 'server' | 'peer' | 'admin' | 'CA'
  notAfter: string
  /** Negative if it has expired. */
  daysLeft: number
}

interface Json {
  certificatesDue: CertificateDue[]
}

/** Certificates on the hosts that expire soon, or that do not fit their member. */
export const certificatesSection: StatusSection<Json, PkiStore | undefined> = {
  read: async (_, pki) => pki,
  evaluate: (facts, pki) => ({
    json: { certificatesDue: dueCertificates(facts) },
    warnings: [
      ...unexpectedCertificates(facts),
      ...rejectedWarnings(facts),
      ...unrecordedWarnings(facts, pki),
      ...keylessWarnings(facts, pki),
      ...tooShortWarnings(facts, pki),
    ],
  }),
  needsAttention: ({ certificatesDue }) => certificatesDue.length > 0,
  lines: dueLines,
  expiries: ({ certificatesDue }) => certificatesDue,
  certsColumn: ({ certificatesDue }) => ({ notAfter: [], isDue: certificatesDue.length > 0 }),
}

/** Lists certificates that expire soon: those that members present, and the admin and CA certificates on the hosts. */
function dueCertificates(facts: StatusFacts): CertificateDue[] {
  const { cluster } = facts
  if (cluster.tls.mode === 'off') return []
  const at = layoutOf(cluster)
  const due = cluster.nodes.flatMap(({ name: host }) => {
    const ofHost = (use: 'admin' | 'CA', path: string) =>
      lastOf(certificatesOnDisk(facts, host, path)).map((certificate) => ({
        use,
        ...validity(certificate, facts, use === 'CA' ? isDueByHand : isDue),
      }))
    const all = [
      ...memberCertificates(facts, host),
      ...ofHost('admin', at.adminCert),
      ...ofHost('CA', at.peerCa),
      ...ofHost('CA', at.clientCa),
      ...(cluster.pki.signer === undefined ? [] : ofHost('CA', at.adminCa)),
    ]
    return all.flatMap(({ use, notAfter, daysLeft: days, due: isNear }) =>
      isNear && notAfter !== null && days !== null ? [{ host, use, notAfter, daysLeft: days }] : [],
    )
  })
  return due.filter((one, index) => due.findIndex((other) => isSame(one, other)) === index)
}

/** Warns of members that present another certificate than the one on their disk. */
function unexpectedCertificates(facts: StatusFacts): StatusWarning[] {
  const pairs = facts.cluster.nodes.flatMap(({ name: host }) => memberUses.map((use) => ({ host, use })))
  return pairs.flatMap(({ host, use }) => {
    // A member that is not converted yet uses the certificate files of another tool.
    if (reached(facts.observed, host)?.found !== undefined) return []
    const served = facts.wire.get(host)?.[use]
    const [file] = installedFor(facts, host, use)
    if (served?.kind !== 'served' || file === undefined || served.certificate.fingerprint === file.fingerprint)
      return []
    const path = certificatePath(facts, use)
    const message = `it presents another ${use} certificate (serial ${served.certificate.serial}) than the one in ${path} (serial ${file.serial})`
    const next = ['etcd reads the file at every handshake, so check whether another program uses the port']
    return [{ host, message, next, severity: 'attention' }]
  })
}

/** After an adoption without the key of the CA, nothing else would tell of it until the certificates are due. */
function keylessWarnings({ cluster, observed }: StatusFacts, pki: PkiStore | undefined): StatusWarning[] {
  if (pki === undefined || pki.canIssue || cluster.pki.signer !== undefined) return []
  if (reachedHosts(observed).some(([, on]) => on.operation !== undefined)) return []
  const message = 'pki/ lacks the key of the CA, so members get no new certificates'
  return [{ host: undefined, message, next: [`replace the CA: ${suggest`rotate-certs --ca`}`], severity: 'attention' }]
}

function rejectedWarnings({ rejected = [] }: StatusFacts): StatusWarning[] {
  return rejected.map(({ member, address }) => ({
    host: member,
    code: 'peer-source-rejected',
    message: `its peers reject connections from ${address}, as its certificate does not name this address`,
    next: [`add '${address}' to nodes.${member}.sans in the inventory, then: ${suggest`up`}`],
    severity: 'attention',
  }))
}

function dueLines({ certificatesDue }: Json, colors: Colors): string[] {
  return certificatesDue.map(({ host, use, notAfter, daysLeft }) => {
    const when = expiryText(daysLeft, notAfter)
    const whose = use === 'CA' || use === 'admin' ? null : host
    const subject = use === 'CA' ? 'the CA' : `${whose === null ? 'the ' : 'its '}${use} certificate`
    const endsWithCa = certificatesDue.some((each) => each.use === 'CA' && each.notAfter === notAfter)
    const next = endsWithCa ? suggest`rotate-certs --ca` : suggest`rotate-certs`
    return `${markedLine('!', whose, subject, colors)} ${daysLeft < 0 ? colors.red(when) : when}: ${next}`
  })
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
