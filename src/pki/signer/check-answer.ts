import { DeployError } from '#base/errors.ts'
import { hasSignatureOf, type Certificate } from '../certificate.ts'
import { parserFlaws, unsupportedExtensions, unsupportedSignature } from '../checks/go-parser.ts'
import { addedByChain, rejectionsOf, untolerated, type Rejection, type Tolerates } from '../checks/verify-leaf.ts'
import type { LeafKind } from '../leaf.ts'
import { labelOf, type Requested } from './request.ts'

/** What is wrong with the answer of a signer, and what to change there. */
interface Fault {
  is: string
  next: string
}

export interface AnswerCheck {
  name: string
  kind: LeafKind
  requested: Requested
  ca: { certificate: Certificate; chain?: readonly Certificate[] | undefined }
  tolerates: Tolerates
  /** Whether another certificate of this cluster has this serial number. */
  isTaken: (serial: string) => boolean
  now: Date
}

/** A signer's clock may be this far ahead: the run waits until the certificate is valid. */
export const longestWaitMs = 60_000

/** Throws unless members and clients can use the certificate. The caller has found it by the key of the request. */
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
    message: `the certificate for ${labelOf(check)} from ${source} cannot be used`,
    answered: faults.map(({ is }) => is).join('\n'),
    next: [...new Set(faults.map(({ next }) => next))],
  })
}

/** The next steps if a CA above the signer rejects server certificates. */
export function chainAdvice({ forbidden }: Rejection): string {
  const without =
    'remove the CAs above the issuing one from tls.signer.ca, and let all clients trust the issuing CA itself'
  return forbidden === undefined
    ? `use a signer with another chain; or ${without}`
    : `to request fewer names, set tls.signer.names: 'needed'; or ${without}`
}

function chainFaults(answer: Certificate, { ca, kind, requested, tolerates }: AnswerCheck): Fault[] {
  const { subject } = ca.certificate
  const isSigned = hasSignatureOf(answer, ca.certificate)
  // OpenSSL finds no issuer for a certificate with a broken or repeated extension.
  const broken = isSigned ? [] : parserFlaws(answer)
  if (broken.length > 0) return broken.map((flaw) => ({ is: `it ${flaw}`, next: profileAdvice(answer) }))
  if (!isSigned)
    return [
      {
        is: `it is signed by ${answer.issuer === subject ? 'another CA named ' : ''}"${answer.issuer}", not by "${subject}"`,
        next: 'set tls.signer.ca to the CA that signs directly, not to a root above it; or let that CA sign',
      },
    ]
  const own = rejectionsOf({ ...answer, usages: requested.usages }, [ca.certificate])
  const above =
    kind === 'server' ? addedByChain((path) => rejectionsOf({ ...answer, usages: ['serverAuth'] }, path), ca) : []
  return [
    ...untolerated(own, tolerates).map(({ reason }) => ({ is: reason, next: profileAdvice(answer) })),
    ...untolerated(above, tolerates).map((each) => ({ is: each.reason, next: chainAdvice(each) })),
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
  const present = [...answer.dnsNames.map((name) => name.toLowerCase()), ...answer.ipAddresses]
  const dropped = [...requested.dnsNames, ...requested.ipAddresses].filter((name) => !present.includes(name))
  const names = {
    is: `it does not name ${dropped.join(', ')}`,
    next: "let the signer's profile copy all DNS names and IP addresses of the request; to request fewer, set tls.signer.names: 'needed'",
  }
  const quoted = (cn: string | undefined): string => (cn === undefined ? 'none' : `"${cn}"`)
  const cn = {
    is: `its common name is ${quoted(answer.name.cn)} instead of ${quoted(requested.cn)}`,
    next: "let the signer's profile take the subject from the request: etcd identifies users and members by the common name",
  }
  // The signer must never set the common name to root, which has all permissions. Go uses the last of several names.
  const isOther = requested.keepsCn
    ? answer.name.cn !== requested.cn
    : answer.name.cn?.split(', ').at(-1) === 'root' && requested.cn !== 'root'
  return [...(dropped.length > 0 ? [names] : []), ...(isOther ? [cn] : [])]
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

/** etcd looks only at serial numbers in a revocation list, whichever CA has signed. */
function serialFaults({ serial }: Certificate, check: AnswerCheck): Fault[] {
  if (!check.isTaken(serial)) return []
  return [
    {
      is: `another certificate of this cluster has its serial number ${serial}, so a revocation would affect both`,
      next: 'let the signer choose random serial numbers',
    },
  ]
}
