import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { unwantedKeys } from '#desired/unused-keys.ts'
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
import { unwantedKeyWarnings } from '#preflight/certificates/unwanted-keys.ts'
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

/**
 * The part of `status` about the certificates on the hosts: those that expire soon, or that do not fit their member.
 */
export const certificatesSection: StatusSection<Json, PkiStore | undefined> = {
  read: async (_, pki) => pki,
  evaluate: (facts, pki) => ({
    json: { certificatesDue: dueCertificates(facts) },
    warnings: [
      ...unexpectedCertificates(facts),
      ...rejectedWarnings(facts),
      ...unrecordedWarnings(facts, pki),
      ...keylessWarnings(facts, pki),
      ...unencryptedWarnings(facts, pki),
      ...tooShortWarnings(facts, pki),
      ...unrevokedWarnings(facts, pki),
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
  const layout = layoutOf(cluster)
  const due = cluster.nodes.flatMap(({ name: host }) => {
    const onDisk = (use: 'admin' | 'CA', path: string) =>
      lastToExpire(certificatesOnDisk(facts, host, path)).map((certificate) => ({
        use,
        // Only a person can replace a CA, so it is due earlier.
        ...validity(certificate, facts, use === 'CA' ? isDueByHand : isDue),
      }))
    const all = [
      ...memberCertificates(facts, host),
      ...onDisk('admin', layout.adminCert),
      ...onDisk('CA', layout.peerCa),
      ...onDisk('CA', layout.clientCa),
      ...(cluster.pki.signer === undefined ? [] : onDisk('CA', layout.adminCa)),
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
    // `found`: another tool still runs this member, with its own certificate files.
    if (reached(facts.observed, host)?.found !== undefined) return []
    // `wire` has the results of TLS handshakes with each member.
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

/**
 * Warns if `pki/` lacks the CA's key, as after an adoption without it. Otherwise nobody would notice until the
 * certificates are due.
 */
function keylessWarnings({ cluster, observed }: StatusFacts, pki: PkiStore | undefined): StatusWarning[] {
  if (pki === undefined || pki.canIssue || cluster.pki.signer !== undefined) return []
  if (reachedHosts(observed).some(([, hostState]) => hostState.operation !== undefined)) return []
  const message = 'pki/ lacks the key of the CA, so members get no new certificates'
  return [{ host: undefined, message, next: [`replace the CA: ${suggest`rotate-certs --ca`}`], severity: 'attention' }]
}

/** A passphrase that was added later takes effect at the next signature, which may be years away. */
function unencryptedWarnings({ cluster }: StatusFacts, pki: PkiStore | undefined): StatusWarning[] {
  const { passphrase, signer } = cluster.pki
  if (passphrase === undefined || signer !== undefined || cluster.tls.mode === 'off' || !pki?.hasUnencryptedKey)
    return []
  const message = 'the inventory sets tls.pki.passphrase, but a CA key in pki/ is not encrypted yet'
  return [{ host: undefined, message, next: [`to encrypt it: ${suggest`rotate-certs`}`], severity: 'attention' }]
}

/** Warns of keys that should have been revoked. An unfinished operation revokes them at its end. */
function unrevokedWarnings({ cluster, observed, operation }: StatusFacts, pki: PkiStore | undefined): StatusWarning[] {
  if (pki === undefined) return []
  if (operation !== undefined) {
    const isHostLeaving = cluster.tls.mode !== 'off' && ['member remove', 'member replace'].includes(operation.name)
    const message = `the keys of the host that leaves may stay valid until ${operation.name} is finished, which also works without that host`
    return isHostLeaving ? [{ code: 'keys-not-revoked', host: undefined, message, next: [], severity: 'note' }] : []
  }
  const warnings = unwantedKeyWarnings(pki, unwantedKeys(cluster, pki, observed))
  return warnings.map((warning) => ({ ...warning, host: undefined, severity: 'attention' }))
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
    const hostShown = use === 'CA' || use === 'admin' ? null : host
    const subject = use === 'CA' ? 'the CA' : `${hostShown === null ? 'the ' : 'its '}${use} certificate`
    // A certificate that expires together with its CA cannot be extended without a new CA.
    const endsWithCa = certificatesDue.some((each) => each.use === 'CA' && each.notAfter === notAfter)
    const next = endsWithCa ? suggest`rotate-certs --ca` : suggest`rotate-certs`
    return `${markedLine('!', hostShown, subject, colors)} ${daysLeft < 0 ? colors.red(when) : when}: ${next}`
  })
}

/** Only the certificate of a bundle that expires last matters: during a CA rotation, the old CA may expire. */
function lastToExpire(bundle: Certificate[]): Certificate[] {
  return bundle.toSorted((a, b) => b.notAfter.getTime() - a.notAfter.getTime()).slice(0, 1)
}

/** Treats the CA and admin certificates of all hosts as one, so that each is reported once. */
function isSame(one: CertificateDue, other: CertificateDue): boolean {
  if (one.use !== other.use || one.notAfter !== other.notAfter) return false
  return one.use === 'CA' || one.use === 'admin' || one.host === other.host
}
