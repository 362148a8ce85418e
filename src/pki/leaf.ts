import { createPublicKey } from 'node:crypto'

import type { Name } from '@peculiar/x509'

import { DeployError, refusedError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Subject } from '#inventory/model.ts'
import type { KeyPair } from './ca.ts'
import { readCertificate, type Certificate } from './certificate.ts'
import { hasNameConstraints, rejectionsOf, untolerated } from './checks/verify-leaf.ts'
import { library, x509Name, randomSerial, signing, wholeSeconds, type Library } from './encoding/x509.ts'
import { keyPem, makeKey, readKey, type KeyAlgorithm } from './keys.ts'
import type { Sans } from './sans.ts'

export type LeafKind = 'server' | 'peer' | 'client'

/** What a new certificate must contain. `Sans` has its DNS names and IP addresses. */
export interface LeafRequest extends Sans, IssueTimes {
  kind: LeafKind
  /**
   * The common name. Undefined for a client of etcd's JSON gateway that logs in with a password: the gateway accepts
   * that only from a certificate without one.
   */
  cn: string | undefined
  subject: Subject
  key: KeyAlgorithm
  days: number
}

export interface IssueTimes {
  notBefore: Date
  /**
   * The time from which `days` count; by default `notBefore`. It differs if `notBefore` is backdated for a host with a
   * slow clock.
   */
  daysFrom?: Date
  /**
   * How far the slowest host's clock is behind the controller's. An external CA does not backdate certificates as
   * asked, so the run may have to wait this long until they are valid on that host.
   */
  lagMs?: number
}

export interface Leaf extends KeyPair {
  /** True if its lifetime was cut short, so that it does not outlive its CA. */
  clamped: boolean
}

/** Creates a key and a certificate for a server, peer or client, signed by `ca`. */
export async function makeLeaf(ca: KeyPair, request: LeafRequest): Promise<Leaf> {
  const [x509, key] = await Promise.all([library(), makeKey(request.key)])
  const publicKey = createPublicKey(key).export({ type: 'spki', format: 'der' })
  const { notBefore, notAfter, clamped } = validity(ca, request)
  const subject = x509Name(x509, { ...request.subject, cn: request.cn })
  const generated = await x509.X509CertificateGenerator.create({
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
  const certificate = readCertificate(new Uint8Array(generated.rawData))
  refuseRejected(certificate, ca.certificate)
  return { certificate, key: keyPem(key), clamped }
}

/**
 * Throws before a certificate is written if every release of etcd would reject it. Flaws that only some releases reject
 * are tolerated here: they come from the CA, which was checked at its import.
 */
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
  const requestedEnd = new Date(wholeSeconds(request.daysFrom ?? notBefore).getTime() + request.days * 86_400_000)
  const caEnd = ca.certificate.notAfter
  // Compare with the present time too, as `notBefore` may be backdated.
  if (caEnd.getTime() <= Math.max(notBefore.getTime(), Date.now())) {
    throw new DeployError({
      message: `the CA "${ca.certificate.subject}" expired on ${caEnd.toISOString()}: it can no longer sign certificates`,
      next: `replace the CA: ${suggest`rotate-certs --ca`}`,
    })
  }
  const clamped = requestedEnd > caEnd
  return { notBefore, notAfter: clamped ? caEnd : requestedEnd, clamped }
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
