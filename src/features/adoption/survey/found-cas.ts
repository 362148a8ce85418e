import type { Secret } from '#base/secret.ts'
import { caKeyOf } from '#found/access.ts'
import { issuerOf, peerIssuerOf } from '#found/admission.ts'
import type { UnmanagedEtcd } from '#found/etcd.ts'
import type { NodeName } from '#inventory/model.ts'
import type { KeyPair } from '#pki/ca.ts'
import { isSameCa, type Certificate } from '#pki/certificate.ts'
import type { Authority } from '#pki/state.ts'

export interface AdoptedCa extends Pick<Authority, 'kinds'> {
  certificate: Certificate
  /** The key, if the user has named it. */
  given: Secret | undefined
  /** The host and path of its key. */
  at: { name: NodeName; key: string } | undefined
}

/** Returns the CA of the members' certificates, followed by the CA of their peer certificates if that differs. */
export function discoverCas(
  etcds: ReadonlyMap<NodeName, UnmanagedEtcd>,
  userCas: readonly KeyPair[] = [],
): AdoptedCa[] {
  const first = (pick: (etcd: UnmanagedEtcd) => Certificate | undefined): Certificate | undefined =>
    [...etcds.values()].flatMap((etcd) => pick(etcd) ?? [])[0]
  const withKeySources = (certificate: Certificate): AdoptedCa => {
    const holders = [...etcds].flatMap(([name, etcd]) => {
      const key = caKeyOf(etcd, certificate)?.key
      return key === undefined ? [] : [{ name, key }]
    })
    return { certificate, at: holders[0], given: userCas.find((ca) => isSameCa(ca.certificate, certificate))?.key }
  }
  const main = first((etcd) => issuerOf(etcd))
  const peers = first(peerIssuerOf)
  if (main === undefined) return []
  return [
    withKeySources(main),
    ...(peers === undefined ? [] : [{ ...withKeySources(peers), kinds: ['peer' as const] }]),
  ]
}
