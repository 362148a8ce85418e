import { derOf, hasIssuerName, hasSignatureOf, type Certificate } from '../certificate.ts'
import { extensionList, extensionsOf, hexOf, sequenceIn } from '../encoding/der.ts'
import { parserFlaws, unsupportedExtensions, unsupportedSignature } from './go-parser.ts'
import { forbiddenNames, permittedText, readNameConstraints, type AllNames } from './name-constraints.ts'
import type { NameConstraints } from './name-constraints.ts'

/** One reason why etcd or a client would reject a certificate. */
export interface CertificateRejection {
  reason: string
  /** The names that the CA does not allow. */
  forbidden?: string[]
  /**
   * Set if only some releases of etcd or some clients reject the certificate. It names the kind of flaw, in the same
   * words for every certificate. If a cluster already works with that flaw, new certificates may have it too.
   */
  flaw?: string
}

/** Whether a cluster is known to work with a flaw. */
export type Tolerates = (flaw: string) => boolean

export function untolerated(all: readonly CertificateRejection[], tolerates: Tolerates): CertificateRejection[] {
  return all.filter(({ flaw }) => flaw === undefined || !tolerates(flaw))
}

/**
 * Returns the reasons why etcd would reject a certificate. etcd uses Go's verifier, so this applies all rules that any
 * release of Go since 1.10 has. `authorities` is the chain from the issuer to the root that members trust. The validity
 * period is checked elsewhere, against the hosts' clocks.
 */
export function rejectionsOf(leaf: Certificate, authorities: readonly Certificate[]): CertificateRejection[] {
  const names = namesOf(leaf)
  const hasNames = extensionOf(leaf, oid.alternativeNames) !== undefined
  return [
    ...ownProblems(leaf, 'it'),
    ...signatureProblems(leaf, authorities[0]),
    ...chainProblems(authorities, leaf.usages),
    ...authorities.flatMap((ca) => forbiddenBy(ca, names)),
    ...authorities.filter((ca) => hasNameConstraints(ca) && !hasNames).map(lackOfNames),
    ...lackOfPolicies(leaf, authorities),
  ]
}

/**
 * Returns the reasons why members would reject every certificate with these usages. `authorities` lists the issuer
 * first, and then the CAs above it.
 */
export function chainProblems(authorities: readonly Certificate[], usages: readonly string[]): CertificateRejection[] {
  return authorities.flatMap((ca, index) => [
    ...authorityProblems(ca, usages, index),
    ...signatureProblems(ca, authorities[index + 1]),
    ...authorities.slice(index + 1).flatMap((above) => forbiddenBy(above, namesOf(ca))),
  ])
}

/**
 * Returns the rejections that only the CAs above an external signer's CA cause, by calling `judge` with and without
 * them. Members do not trust those CAs, but clients that verify a server certificate may. So each counts as a `flaw`.
 */
export function rejectionsAddedByChain(
  judge: (authorities: readonly Certificate[]) => CertificateRejection[],
  { certificate, chain = [] }: { certificate: Certificate; chain?: readonly Certificate[] | undefined },
): CertificateRejection[] {
  const reasonsWithoutChain = new Set(judge([certificate]).map(({ reason }) => reason))
  return judge([certificate, ...chain])
    .filter(({ reason }) => !reasonsWithoutChain.has(reason))
    .map((each) => ({ flaw: each.forbidden ? 'names that a CA above forbids' : each.reason, ...each }))
}

export function hasNameConstraints(ca: Certificate): boolean {
  return constraintsOf(ca) !== undefined
}

/** Returns why this is no CA for certificates with these usages. Go rejects a usage that one of their CAs lacks. */
export function wrongPurpose({ isCa, usages: caUsages }: Certificate, usages: readonly string[]): string | undefined {
  if (!isCa) return 'is not a CA: it lacks CA:TRUE in its basic constraints, or keyCertSign in its key usage'
  const lacking = usages.filter((usage) => !caUsages.includes(usage))
  if (caUsages.length === 0 || caUsages.includes('any') || lacking.length === 0) return undefined
  return `may not issue the certificates that etcd needs: its extended key usage lacks ${lacking.join(' and ')}`
}

/** Rejects the names that the name constraints of this CA do not allow. */
export function forbiddenBy(ca: Certificate, names: AllNames): CertificateRejection[] {
  const constraints = constraintsOf(ca)
  const forbidden = constraints === undefined ? [] : forbiddenNames(constraints, names)
  if (constraints === undefined || forbidden.length === 0) return []
  const permitted = permittedText(constraints)
  const allows = permitted === '' ? '' : ` (it permits ${permitted})`
  const reason = `the CA "${ca.subject}" does not allow ${forbidden.join(', ')}${allows}`
  // Older releases of Go look at URIs only if the CA restricts them.
  const onlyNewerGoRejects =
    constraints.permitted.uris.length + constraints.excluded.uris.length === 0 &&
    forbidden.every((name) => names.uris?.includes(name))
  return [{ reason, forbidden, ...(onlyNewerGoRejects && { flaw: 'a URI without a domain under name constraints' }) }]
}

/** The problems of one CA in a chain. `below` is the number of CAs between it and the certificate. */
function authorityProblems(ca: Certificate, usages: readonly string[], below: number): CertificateRejection[] {
  const constraints = constraintsOf(ca)
  const areCritical = extensionList(derOf(ca)).some((each) => each.oid === oid.nameConstraints && each.critical)
  const maxBelow = numberIn(ca, oid.basicConstraints, tags.pathLength)
  const texts = [
    wrongPurpose(ca, usages) ?? [],
    areCritical && constraints?.hasOthers === true
      ? 'restricts names of a kind that etcd cannot check (directory names or others)'
      : [],
    (constraints?.unreadable ?? []).map((text) => `has a name constraint that etcd cannot read: "${text}"`),
    maxBelow < below ? `allows ${maxBelow} CAs below it, but there are ${below}` : [],
  ]
  const subject = `the CA "${ca.subject}"`
  return [...texts.flat().map((text) => ({ reason: `${subject} ${text}` })), ...ownProblems(ca, subject)]
}

/** The problems that a certificate has at any place in a chain. */
function ownProblems(certificate: Certificate, subject: string): CertificateRejection[] {
  return [
    ...unsupportedExtensions(certificate).map((each) => ({
      reason: `${subject} has a critical extension that etcd does not support: ${each}`,
    })),
    ...parserFlaws(certificate).map((flaw) => ({ reason: `${subject} ${flaw}`, flaw })),
  ]
}

/**
 * The rejection of a certificate without alternative names under a CA with name constraints. Go before 1.15 treats its
 * common name as a host name.
 */
function lackOfNames(ca: Certificate): CertificateRejection {
  const flaw = 'has name constraints, and the certificate has no alternative names'
  return { reason: `the CA "${ca.subject}" ${flaw}`, flaw }
}

/**
 * Rejects a chain that requires certificate policies but lacks them. Go applies policies since 1.24, except those of a
 * root.
 */
function lackOfPolicies(leaf: Certificate, authorities: readonly Certificate[]): CertificateRejection[] {
  const path = [leaf, ...authorities.slice(0, -1)]
  const isRequired = path.some(
    (each, certificatesBelow) => numberIn(each, oid.policyConstraints, tags.requireExplicitPolicy) <= certificatesBelow,
  )
  if (!isRequired || path.every((each) => sequenceIn(extensionOf(each, oid.policies)).length > 0)) return []
  const flaw = 'certificate policies are required, but missing'
  return [{ reason: flaw, flaw }]
}

function signatureProblems(certificate: Certificate, issuer: Certificate | undefined): CertificateRejection[] {
  if (issuer === undefined) return []
  const subject = `"${certificate.subject}"`
  if (!hasSignatureOf(certificate, issuer)) return [{ reason: `${subject} is not signed by "${issuer.subject}"` }]
  if (!hasIssuerName(certificate, issuer))
    return [{ reason: `${subject} has the name of its CA in another string type or spelling, but Go compares bytes` }]
  const algorithm = unsupportedSignature(certificate)
  return algorithm === undefined ? [] : [{ reason: `${subject} is signed with ${algorithm}, which Go rejects` }]
}

/** All alternative names of a certificate, including the email addresses and URIs that a signer may add. */
function namesOf(certificate: Certificate): AllNames {
  const all = sequenceIn(extensionOf(certificate, oid.alternativeNames))
  const textsOf = (tag: number): string[] =>
    all.filter((name) => name.tag === tag).map(({ content }) => Buffer.from(content).toString('latin1'))
  return { ...certificate, emails: textsOf(tags.email), uris: textsOf(tags.uri) }
}

function extensionOf(certificate: Certificate, identifier: string): Uint8Array | undefined {
  return extensionsOf(derOf(certificate)).get(identifier)
}

function constraintsOf(ca: Certificate): NameConstraints | undefined {
  const value = extensionOf(ca, oid.nameConstraints)
  return value && readNameConstraints(value)
}

/** The limit with this tag in an extension, or Infinity. */
function numberIn(certificate: Certificate, identifier: string, tag: number): number {
  const field = sequenceIn(extensionOf(certificate, identifier)).find((each) => each.tag === tag)
  return field === undefined ? Infinity : Number.parseInt(hexOf(field), 16)
}

/** The DER tags of fields in the extensions. */
const tags = { pathLength: 0x02, requireExplicitPolicy: 0x80, email: 0x81, uri: 0x86 }

/** The object identifiers of extensions, as DER in hex. */
const oid = {
  alternativeNames: '551d11',
  basicConstraints: '551d13',
  nameConstraints: '551d1e',
  policies: '551d20',
  policyConstraints: '551d24',
}
