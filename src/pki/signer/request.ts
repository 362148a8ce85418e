import { createPublicKey } from 'node:crypto'

import type { Secret } from '#base/secret.ts'
import { library, x509Name, signing } from '../encoding/x509.ts'
import { keyPem, makeKey } from '../keys.ts'
import { usagesOf, type LeafKind, type LeafRequest } from '../leaf.ts'

/** A certificate to get from a signer, which is an external CA. */
export type WantedLeaf = Omit<LeafRequest, 'notBefore'> & {
  name: string
  /** The only common names that members admit. */
  allowedCns?: readonly string[] | undefined
}

/** A request's content. Later runs compare the inventory with this, because a signer may add to the certificate. */
export type Requested = Pick<LeafRequest, 'cn' | 'subject' | 'key' | 'dnsNames' | 'ipAddresses'> & {
  usages: string[]
  /** etcd reads the common name, so the signer must not change it. */
  keepsCn: boolean
}

/**
 * Returns the content of the request for a certificate. `kinds` lists all kinds that this signer signs. A server
 * certificate normally needs `clientAuth` too, because etcd's JSON gateway connects to its own member with it. If the
 * signer signs no clients, the gateway does not use that certificate, so `serverAuth` is enough.
 */
export function requestedOf(wanted: WantedLeaf, kinds: readonly LeafKind[]): Requested {
  const { kind, cn, subject, key, dnsNames, ipAddresses, allowedCns } = wanted
  const usages = kind === 'server' && !kinds.includes('client') ? ['serverAuth'] : usagesOf(kind)
  return { cn, subject, key, dnsNames, ipAddresses, usages, keepsCn: kind === 'client' || allowedCns !== undefined }
}

/** Whether a certificate for the request `existing` also serves as one for `wanted`. */
export function requestCovers(existing: Requested, wanted: Requested): boolean {
  const subjectText = ({ subject }: Requested): string => Object.entries(subject).map(String).toSorted().join('\n')
  return (
    existing.cn === wanted.cn &&
    existing.key === wanted.key &&
    subjectText(existing) === subjectText(wanted) &&
    (['dnsNames', 'ipAddresses', 'usages'] as const).every((field) =>
      wanted[field].every((each) => existing[field].includes(each)),
    )
  )
}

/** A new private key, and its request as PKCS#10 in PEM. */
export async function makeRequest(requested: Requested): Promise<{ key: Secret; request: string }> {
  const [x509, key] = await Promise.all([library(), makeKey(requested.key)])
  const { signingKey, signingAlgorithm } = await signing(key)
  const names = [
    ...requested.dnsNames.map((value) => ({ type: 'dns' as const, value })),
    ...requested.ipAddresses.map((value) => ({ type: 'ip' as const, value })),
  ]
  const { digitalSignature, keyEncipherment } = x509.KeyUsageFlags
  const keyUsage = requested.key.startsWith('rsa') ? digitalSignature | keyEncipherment : digitalSignature
  const usages = requested.usages as ('serverAuth' | 'clientAuth')[]
  const generated = await x509.Pkcs10CertificateRequestGenerator.create({
    name: x509Name(x509, { ...requested.subject, cn: requested.cn }),
    keys: { privateKey: signingKey, publicKey: createPublicKey(key).toCryptoKey(signingAlgorithm, true, ['verify']) },
    signingAlgorithm,
    extensions: [
      new x509.KeyUsagesExtension(keyUsage, true),
      new x509.ExtendedKeyUsageExtension(usages.map((usage) => x509.ExtendedKeyUsage[usage])),
      ...(names.length > 0 ? [new x509.SubjectAlternativeNameExtension(names)] : []),
    ],
  })
  return { key: keyPem(key), request: `${generated.toString('pem')}\n` }
}

/** `node1 (server)`. */
export function requestLabel({ name, kind }: { name: string; kind: LeafKind }): string {
  return `${name} (${kind})`
}
