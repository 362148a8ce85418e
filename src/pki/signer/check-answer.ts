import { DeployError } from '#base/errors.ts'
import { hasSignatureOf, type Certificate } from '../certificate.ts'
import { parserFlaws, unsupportedExtensions, unsupportedSignature } from '../checks/go-parser.ts'
import {
  rejectionsAddedByChain,
  rejectionsOf,
  untolerated,
  type CertificateRejection,
  type Tolerates,
} from '../checks/verify-leaf.ts'
import type { LeafKind } from '../leaf.ts'
import { requestLabel, type Requested } from './request.ts'

/** What is wrong with a certificate (`is`), and what the user should change (`next`). */
interface Fault {
  is: string
  next: string
}

/** The request and the circumstances with which the answer of a signer is compared. */
export interface AnswerCheck {
  name: string
  kind: LeafKind
  requested: Requested
  /** The signer's CA, and the CAs above it. */
  ca: { certificate: Certificate; chain?: readonly Certificate[] | undefined }
  /** Whether this cluster is known to work with a flaw that only some releases or clients reject. */
  tolerates: Tolerates
  /** Whether another certificate of this cluster has this serial number. */
  isTaken: (serial: string) => boolean
  now: Date
}

/** A signer's clock may be this far ahead: the run waits until the certificate is valid. */
export const longestWaitMs = 60_000

/**
 * Checks an "answer": the certificate that an external CA, the signer, has returned for a request. Throws unless
 * members and clients can use it. The caller has checked already that it has the request's public key.
 */
export function refuseUnfitAnswer(answer: Certificate, check: AnswerCheck, source = 'the signer'): void {
  const faults = [
    ...chainFaults(answer, check),
    ...nameFaults(answer, check),
    ...usageFaults(answer, check),
    ...dateFaults(answer, check.now),
    ...serialFaults(answer, check),
  ]
  if (faults.length === 0) return
  throw new DeployError({
    code: 'signer-answer-unfit',
    message: `the certificate for ${requestLabel(check)} from ${source} cannot be used`,
    answered: faults.map(({ is }) => is).join('\n'),
    next: [...new Set(faults.map(({ next }) => next))],
  })
}

/** The next steps if a CA above the signer rejects server certificates. */
export function chainAdvice({ forbidden }: CertificateRejection): string {
  const trustIssuingCa =
    'remove the CAs above the issuing one from tls.signer.ca, and let all clients trust the issuing CA itself'
  return forbidden === undefined
    ? `use a signer with another chain; or ${trustIssuingCa}`
    : `to request fewer names, set tls.signer.names: 'needed'; or ${trustIssuingCa}`
}

function chainFaults(answer: Certificate, { ca, kind, requested, tolerates }: AnswerCheck): Fault[] {
  const { subject } = ca.certificate
  const isSigned = hasSignatureOf(answer, ca.certificate)
  // OpenSSL finds no issuer for a certificate with a broken or repeated extension.
  const flaws = isSigned ? [] : parserFlaws(answer)
  if (flaws.length > 0) return flaws.map((flaw) => ({ is: `it ${flaw}`, next: profileAdvice(answer) }))
  if (!isSigned)
    return [
      {
        is: `it is signed by ${answer.issuer === subject ? 'another CA named ' : ''}"${answer.issuer}", not by "${subject}"`,
        next: 'set tls.signer.ca to the CA that signs directly, not to a root above it; or let that CA sign',
      },
    ]
  const leafRejections = rejectionsOf({ ...answer, usages: requested.usages }, [ca.certificate])
  // Clients may verify a server certificate up to the root, so the CAs above the signer must allow it too.
  const rejectionsFromHigherCas =
    kind === 'server'
      ? rejectionsAddedByChain((path) => rejectionsOf({ ...answer, usages: ['serverAuth'] }, path), ca)
      : []
  return [
    ...untolerated(leafRejections, tolerates).map(({ reason }) => ({ is: reason, next: profileAdvice(answer) })),
    ...untolerated(rejectionsFromHigherCas, tolerates).map((each) => ({ is: each.reason, next: chainAdvice(each) })),
    ...(answer.isCa ? [{ is: 'it is a CA', next: "in the signer's profile, set CA:FALSE" }] : []),
  ]
}

function profileAdvice(answer: Certificate): string {
  const [oid] = unsupportedExtensions(answer)
  if (oid !== undefined) return `in the signer's profile, remove the extension ${oid}, or do not mark it as critical`
  return unsupportedSignature(answer) === undefined
    ? "change this in the signer's profile: etcd would reject it"
    : 'let the signer use SHA-256, SHA-384 or SHA-512, and with RSA-PSS a salt as long as the hash'
}

function nameFaults(answer: Certificate, { requested }: AnswerCheck): Fault[] {
  const answeredNames = [...answer.dnsNames.map((name) => name.toLowerCase()), ...answer.ipAddresses]
  const dropped = [...requested.dnsNames, ...requested.ipAddresses].filter((name) => !answeredNames.includes(name))
  const droppedNamesFault = {
    is: `it does not name ${dropped.join(', ')}`,
    next: "let the signer's profile copy all DNS names and IP addresses of the request; to request fewer, set tls.signer.names: 'needed'",
  }
  const quoted = (cn: string | undefined): string => (cn === undefined ? 'none' : `"${cn}"`)
  const cnFault = {
    is: `its common name is ${quoted(answer.name.cn)} instead of ${quoted(requested.cn)}`,
    next: "let the signer's profile take the subject from the request: etcd identifies users and members by the common name",
  }
  // If etcd does not read the common name (`keepsCn` is false), the signer may change it, but never to root, which has
  // all permissions. If a subject has several common names, Go uses the last.
  const hasWrongCn = requested.keepsCn
    ? answer.name.cn !== requested.cn
    : answer.name.cn?.split(', ').at(-1) === 'root' && requested.cn !== 'root'
  return [...(dropped.length > 0 ? [droppedNamesFault] : []), ...(hasWrongCn ? [cnFault] : [])]
}

function usageFaults({ usages }: Certificate, { kind, requested }: AnswerCheck): Fault[] {
  // A certificate without extended key usages is valid for all of them.
  if (usages.length === 0 || usages.includes('any')) return []
  return requested.usages
    .filter((usage) => !usages.includes(usage))
    .map((usage) => ({
      is: `it lacks the extended key usage ${usage}`,
      next: `add ${usage} to the signer's profile for ${kind} certificates${usage === 'clientAuth' ? whyClientAuth[kind] : ''}`,
    }))
}

const whyClientAuth: Record<LeafKind, string> = {
  server: ", as etcd's JSON gateway connects with them; or set tls.signer.for: ['server']",
  peer: ', as members connect to each other with them',
  client: '',
}

function dateFaults({ notBefore, notAfter }: Certificate, now: Date): Fault[] {
  if (notAfter <= now)
    return [
      {
        is: `it expired on ${notAfter.toISOString()}`,
        next: "check the signer's clock, and the lifetime in its profile",
      },
    ]
  if (notBefore.getTime() <= now.getTime() + longestWaitMs) return []
  return [
    {
      is: `it is not valid before ${notBefore.toISOString()}`,
      next: 'check the clocks of the signer, the controller and the hosts',
    },
  ]
}

/**
 * Rejects a serial that another certificate of the cluster has. etcd compares only serials with the revocation list,
 * whichever CA has signed.
 */
function serialFaults({ serial }: Certificate, check: AnswerCheck): Fault[] {
  if (!check.isTaken(serial)) return []
  return [
    {
      is: `another certificate of this cluster has its serial number ${serial}, so a revocation would affect both`,
      next: 'let the signer choose random serial numbers',
    },
  ]
}
