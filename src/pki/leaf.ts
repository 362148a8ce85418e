import { createPublicKey } from 'node:crypto'

import type { Name } from '@peculiar/x509'

import { DeployError, refusedError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Subject } from '#inventory/model.ts'
import type { KeyPair } from './ca.ts'
import { readCertificate, type Certificate } from './certificate.ts'
import { hasNameConstraints, rejectionsOf, untolerated } from './checks/verify-leaf.ts'
import { library, nameOf, randomSerial, signing, wholeSeconds, type Library } from './encoding/x509.ts'
import { keyPem, makeKey, readKey, type KeyAlgorithm } from './keys.ts'
import type { Sans } from './sans.ts'

export type LeafKind = 'server' | 'peer' | 'client'

/** The properties of a new certificate. `sansOf` returns its names and addresses. */
export interface LeafRequest extends Sans, IssueTimes {
  kind: LeafKind
  /** etcd's JSON gateway accepts a password only with a certificate that has no common name. */
  cn: string | undefined
  subject: Subject
  key: KeyAlgorithm
  days: number
}

export interface IssueTimes {
  notBefore: Date
  /** The certificate expires `days` after this time. The default is `notBefore`, which a slow clock may set earlier. */
  daysFrom?: Date
  /**
   * How far the slowest host's clock is behind the controller's. A signer chooses the dates itself, so the run may have
   * to wait that long.
   */
  lagMs?: number
}

export interface Leaf extends KeyPair {
  /** It expires earlier than requested, together with its CA. */
  clamped: boolean
}

export async function makeLeaf(ca: KeyPair, request: LeafRequest): Promise<Leaf> {
  const [x509, key] = await Promise.all([library(), makeKey(request.key)])
  const publicKey = createPublicKey(key).export({ type: 'spki', format: 'der' })
  const { notBefore, notAfter, clamped } = validity(ca, request)
  const subject = nameOf(x509, { ...request.subject, cn: request.cn })
  const made = await x509.X509CertificateGenerator.create({
    serialNumber: randomSerial(),
    subject,
    // Copy the CA's name as it is: another tool may have encoded it differently.
    issuer: new x509.X509Certificate(ca.certificate.pem).subjectName,
    notBefore,
    notAfter,
    publicKey,
    extensions: await extensionsOf(x509, ca, request, { subject, publicKey }),
    ...(await signing(readKey(ca.key))),
  })
  const certificate = readCertificate(new Uint8Array(made.rawData))
  refuseRejected(certificate, ca.certificate)
  return { certificate, key: keyPem(key), clamped }
}

/** Throws before a certificate is written if members would reject it. The import has already judged its CA's flaws. */
function refuseRejected(leaf: Certificate, ca: Certificate): void {
  const rejections = untolerated(rejectionsOf(leaf, [ca]), () => true)
  if (rejections.length === 0) return
  throw refusedError({
    message: `members would reject the new certificate "${leaf.subject}"`,
    answered: rejections.map(({ reason }) => reason).join('\n'),
    next: `change its names, or replace the CA: ${suggest`rotate-certs --ca`}`,
  })
}

/**
 * A server certificate needs clientAuth too, because etcd's JSON gateway uses it to connect to its own server (etcd
 * issue 9785). A peer certificate serves both directions of every peer connection.
 */
export function usagesOf(kind: LeafKind): string[] {
  return kind === 'client' ? ['clientAuth'] : ['serverAuth', 'clientAuth']
}

function validity(ca: KeyPair, request: LeafRequest): { notBefore: Date; notAfter: Date; clamped: boolean } {
  const notBefore = wholeSeconds(request.notBefore)
  const asked = new Date(wholeSeconds(request.daysFrom ?? notBefore).getTime() + request.days * 86_400_000)
  const end = ca.certificate.notAfter
  // `notBefore` may be in the past, but the certificate must not be expired already.
  if (end.getTime() <= Math.max(notBefore.getTime(), Date.now())) {
    throw new DeployError({
      message: `the CA "${ca.certificate.subject}" expired on ${end.toISOString()}: it can no longer sign certificates`,
      next: `replace the CA: ${suggest`rotate-certs --ca`}`,
    })
  }
  const clamped = asked > end
  return { notBefore, notAfter: clamped ? end : asked, clamped }
}

async function extensionsOf(
  x509: Library,
  ca: KeyPair,
  request: LeafRequest,
  { subject, publicKey }: { subject: Name; publicKey: Buffer },
) {
  const hosts = [
    ...request.dnsNames.map((value) => ({ type: 'dns' as const, value })),
    ...request.ipAddresses.map((value) => ({ type: 'ip' as const, value })),
  ]
  // Client certificates need no host name. But under a CA with name constraints, older releases of etcd reject
  // certificates without any alternative name.
  const names =
    hosts.length === 0 && hasNameConstraints(ca.certificate)
      ? [{ type: 'dn' as const, value: subject.toString() }]
      : hosts
  const rsa = request.key.startsWith('rsa')
  const { digitalSignature, keyEncipherment } = x509.KeyUsageFlags
  const usages = usagesOf(request.kind) as ('serverAuth' | 'clientAuth')[]
  return [
    new x509.BasicConstraintsExtension(false, undefined, true),
    new x509.KeyUsagesExtension(rsa ? digitalSignature | keyEncipherment : digitalSignature, true),
    new x509.ExtendedKeyUsageExtension(usages.map((usage) => x509.ExtendedKeyUsage[usage])),
    await x509.SubjectKeyIdentifierExtension.create(publicKey),
    ...(ca.certificate.keyId ? [new x509.AuthorityKeyIdentifierExtension(ca.certificate.keyId)] : []),
    ...(names.length > 0 ? [new x509.SubjectAlternativeNameExtension(names)] : []),
  ]
}
