import { refusedError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { isSameCa, type Certificate } from '#pki/certificate.ts'
import { isSignerOf } from '#pki/signer/issuing-ca.ts'
import type { PkiStore } from '#pki/store.ts'
import type { TrustedCas } from '#pki/takeback/generations.ts'

/**
 * The CAs that the controller knows without any host. A CA that a rotation has retired may be stolen, so it is left
 * out.
 */
export function knownCas(store: PkiStore | undefined, named: readonly Certificate[]): Certificate[] {
  const stored = store?.authorities.filter(({ generation }) => generation >= Math.min(...store.trusted)) ?? []
  return [...named, ...stored.map(({ certificate }) => certificate)]
}

/**
 * Refuses CAs that only a minority of hosts reports and the controller does not know. A compromised host could pretend
 * that the quorum is lost, to bring in its own CA.
 */
export function refuseUnknownCas(
  { pki }: Cluster,
  survivors: readonly NodeName[],
  generations: readonly TrustedCas[],
  known: readonly Certificate[],
): void {
  const unknown = generations
    .flatMap((cas) => Object.values(cas))
    .filter((ca) => !isSignerOf(pki.signer, ca) && !known.some((knownCa) => isSameCa(knownCa, ca)))
  if (unknown.length === 0) return
  const lines = unknown.map(({ subject, fingerprint }) => `${JSON.stringify(subject)}, SHA-256 ${fingerprint}`)
  throw refusedError({
    code: 'ca-unconfirmed',
    message: `only ${survivors.join(', ')} could be read, and nothing else confirms these CAs; nothing was changed`,
    answered: [...new Set(lines)].join('\n'),
    next: [
      `if other hosts can come back, wait for them: ${suggest`status`}`,
      `or name a file with these CAs from another source, such as the ca.crt of a client: ${suggest`adopt --convert --ca-cert FILE`}`,
    ],
  })
}
