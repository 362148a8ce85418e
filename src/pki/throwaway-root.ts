import type { Secret } from '#base/secret.ts'
import { backdated } from './backdated.ts'
import { makeCa } from './ca.ts'
import { makeLeaf } from './leaf.ts'

/**
 * All values are PEM. The certificate serves an etcd on 127.0.0.1, and also logs in to it as root, a user that always
 * exists if authentication is on.
 */
export interface ThrowawayRoot {
  ca: string
  certificate: string
  key: Secret
}

/** Has a CA of its own, which no member trusts. */
export async function makeThrowawayRoot(): Promise<ThrowawayRoot> {
  const common = { key: 'ecdsa-p256', subject: {}, notBefore: backdated(Date.now()) } as const
  const ca = await makeCa({ ...common, cluster: 'test', generation: 1, years: 1 })
  const names = { dnsNames: ['localhost'], ipAddresses: ['127.0.0.1'] }
  const leaf = await makeLeaf(ca, { ...common, ...names, kind: 'server', cn: 'root', days: 30 })
  return { ca: ca.certificate.pem, certificate: leaf.certificate.pem, key: leaf.key }
}
