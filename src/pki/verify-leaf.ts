import { X509Certificate } from 'node:crypto'
import { signedBy, type Certificate } from './certificate.ts'
import { hexOf, sequenceIn, dottedOid, elements, extensionList, type Extension } from './der.ts'
import { forbiddenNames, permittedText, readNameConstraints, type NameConstraints } from './name-constraints.ts'
import type { Sans } from './sans.ts'

export interface Rejection {
  reason: string
  /** The names that the CA does not allow. */
  forbidden?: string[]
  /** Only some releases of Go reject it, so a running cluster still gets its new certificates. */
  dependsOnRelease?: true
}

/**
 * Verifies a certificate by all rules that any release of Go since 1.10 has, because etcd uses Go's verifier. `authorities` is the chain
 * from the issuer to the root that members trust. Validity is compared with the hosts' clocks elsewhere, before a certificate is issued.
 */
export function rejectionsOf(leaf: Certificate, authorities: readonly Certificate[]): Rejection[] {
  const chain = [leaf, ...authorities]
  return [
    ...chain.slice(0, -1).flatMap((certificate, index) => signatureProblems(certificate, chain[index + 1])),
    ...authorities.flatMap((ca, index) =>
      authorityProblems(ca, leaf.usages, { below: index, isRoot: index === authorities.length - 1 }),
    ),
    ...authorities.flatMap((ca) => forbiddenBy(ca, leaf)),
    ...authorities.filter((ca) => hasNameConstraints(ca) && !hasAlternativeNames(leaf)).map(lackOfNames),
  ]
}

/** The critical extensions for which every release of Go rejects this certificate, as object identifiers. */
export function unsupportedExtensions(certificate: Certificate): string[] {
  return extensionsOf(certificate)
    .filter(({ oid, critical }) => critical && !understoodIfCritical.has(oid) && !Object.hasOwn(acceptedBySome, oid))
    .map(({ oid }) => dottedOid(oid))
}

export function hasNameConstraints(ca: Certificate): boolean {
  return constraintsOf(extensionsOf(ca)) !== undefined
}

/** Reasons why members would reject every certificate of this CA. `below`: the number of CAs between it and the certificate. */
export function authorityProblems(
  ca: Certificate,
  usages: readonly string[],
  { below, isRoot }: { below: number; isRoot: boolean },
): Rejection[] {
  const extensions = extensionsOf(ca)
  const constraints = constraintsOf(extensions)
  const areCritical = extensions.some(({ oid, critical }) => oid === nameConstraints && critical)
  const unknown = extensions.filter(({ oid, critical }) => critical && !understoodIfCritical.has(oid))
  const lacking = usages.filter((usage) => !ca.usages.includes(usage))
  const depth = pathLength(extensions)
  const always = [
    ca.isCa ? '' : 'is not a CA: it lacks CA:TRUE in its basic constraints, or keyCertSign in its key usage',
    ...unsupportedExtensions(ca).map((oid) => `has a critical extension that etcd does not support: ${oid}`),
    areCritical && constraints?.hasOthers === true
      ? 'restricts names of a kind that etcd cannot check (directory names or others)'
      : '',
    ...(constraints?.unreadable ?? []).map((text) => `has a name constraint that etcd cannot read: "${text}"`),
    // Go does not apply the policies of a root.
    !isRoot && extensions.some(({ oid }) => oid === policyConstraints)
      ? 'requires certificate policies, which certificates of etcd-deploy do not have'
      : '',
    depth !== undefined && depth < below ? `allows ${depth} CAs below it, but there are ${below}` : '',
    // Go rejects certificates whose extended key usages one of their CAs lacks.
    ca.usages.length > 0 && !ca.usages.includes('any') && lacking.length > 0
      ? `may not issue the certificates that etcd needs: its extended key usage lacks ${lacking.join(' and ')}`
      : '',
  ]
  const sometimes = [
    ...unknown
      .flatMap(({ oid }) => acceptedBySome[oid] ?? [])
      .map((name) => `has a critical extension that some releases of etcd reject: ${name}`),
    new Set(extensions.map(({ oid }) => oid)).size < extensions.length ? 'has an extension twice' : '',
    new X509Certificate(ca.pem).serialNumber.startsWith('-') ? 'has a negative serial number' : '',
  ]
  const worded = (texts: readonly string[]): Rejection[] =>
    texts.filter((text) => text !== '').map((text) => ({ reason: `the CA "${ca.subject}" ${text}` }))
  return [...worded(always), ...worded(sometimes).map((each) => ({ ...each, dependsOnRelease: true as const }))]
}

export function forbiddenBy(ca: Certificate, sans: Sans): Rejection[] {
  const constraints = constraintsOf(extensionsOf(ca))
  const forbidden = constraints === undefined ? [] : forbiddenNames(constraints, sans)
  if (constraints === undefined || forbidden.length === 0) return []
  const permitted = permittedText(constraints)
  const allows = permitted === '' ? '' : ` (it permits ${permitted})`
  return [{ reason: `the CA "${ca.subject}" does not allow ${forbidden.join(', ')}${allows}`, forbidden }]
}

function hasAlternativeNames(leaf: Certificate): boolean {
  return extensionsOf(leaf).some(({ oid }) => oid === '551d11')
}

/** Go before 1.15 treats the common name of such a certificate as a host name. */
function lackOfNames(ca: Certificate): Rejection {
  return {
    reason: `the CA "${ca.subject}" has name constraints, and the certificate has no alternative names`,
    dependsOnRelease: true,
  }
}

function signatureProblems(certificate: Certificate, issuer: Certificate | undefined): Rejection[] {
  if (issuer === undefined) return []
  if (!signedBy(certificate, issuer))
    return [{ reason: `"${certificate.subject}" is not signed by "${issuer.subject}"` }]
  const weak = weakSignatures[signatureOf(certificate)]
  return weak === undefined ? [] : [{ reason: `"${certificate.subject}" is signed with ${weak}, which Go rejects` }]
}

function extensionsOf(certificate: Certificate): Extension[] {
  return extensionList(new X509Certificate(certificate.pem).raw)
}

function constraintsOf(extensions: readonly Extension[]): NameConstraints | undefined {
  const found = extensions.find(({ oid }) => oid === nameConstraints)
  return found && readNameConstraints(found.value)
}

/** The number of CAs that may be between this one and a certificate; undefined if unlimited. */
function pathLength(extensions: readonly Extension[]): number | undefined {
  const found = extensions.find(({ oid }) => oid === '551d13')
  const fields = sequenceIn(found?.value)
  const length = fields.find(({ tag }) => tag === 0x02)
  return length && Number.parseInt(hexOf(length), 16)
}

/** Object identifier of the signature algorithm, in hex. */
function signatureOf(certificate: Certificate): string {
  const [, algorithm] = sequenceIn(new X509Certificate(certificate.pem).raw)
  return hexOf(elements(algorithm?.content)[0])
}

const nameConstraints = '551d1e'
const policyConstraints = '551d24'

const weakSignatures: Record<string, string> = {
  '2a864886f70d010102': 'MD2',
  '2a864886f70d010104': 'MD5',
  '2a864886f70d010105': 'SHA-1',
  '2a8648ce3d0401': 'SHA-1',
  '2a8648ce380403': 'DSA',
}

/** Key usage, alternative names, basic constraints, name constraints, distribution points, policies, extended key usage. */
const understoodIfCritical = new Set(['551d0f', '551d11', '551d13', nameConstraints, '551d1f', '551d20', '551d25'])

/** Critical extensions that some releases of Go accept, and others reject. */
const acceptedBySome: Record<string, string> = {
  '551d0e': 'subjectKeyIdentifier',
  '551d23': 'authorityKeyIdentifier',
  '551d21': 'policyMappings',
  [policyConstraints]: 'policyConstraints',
  '551d36': 'inhibitAnyPolicy',
  '2b06010505070101': 'authorityInfoAccess',
}
