import { DeployError, type ErrorFacts } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Problem } from '#engine/problem.ts'
import type { Cluster } from '#inventory/model.ts'
import { differsFromSigner } from '#pki/signer/differs.ts'
import { issuingCaOf } from '#pki/signer/issuing-ca.ts'
import { labelOf, type WantedLeaf } from '#pki/signer/request.ts'
import type { PkiStore } from '#pki/store.ts'

/** Warns about `tls.signer` in `plan` and `up`. The `outdated` certificates work, so their replacement can wait. */
export function signerProblems(
  cluster: Cluster,
  store: PkiStore | undefined,
  outdated: readonly WantedLeaf[],
): Problem[] {
  if (cluster.tls.mode === 'off') return []
  const waiting = {
    message: `these certificates work, but differ from the inventory: ${outdated.map(labelOf).join(', ')}`,
    next:
      store?.signing.isByHand === true
        ? `to replace them: ${suggest`certs request --out DIR`}`
        : `${suggest`up`} replaces them once all members are healthy`,
  }
  const all = [...signerDifferences(store), ...sharedCaWarnings(cluster), ...(outdated.length > 0 ? [waiting] : [])]
  return all.map((facts) => ({ error: new DeployError(facts), warning: true }))
}

/** Only a rotation changes the CA of a cluster, so an edit of `tls.signer` alone has no effect. */
export function signerDifferences(store: PkiStore | undefined): ErrorFacts[] {
  return orUnreadable(() => {
    if (store === undefined || store.next !== undefined || !store.isUsed || !differsFromSigner(store)) return []
    const { signer } = store.signing
    const kinds = (all: readonly string[] = []): string => (all.length === 1 ? ` for ${all.join()} certificates` : '')
    const used = `"${store.ca(store.generation, 'server').subject}"${kinds(store.signerCa()?.kinds)}`
    const named =
      signer === undefined ? 'no signer' : `"${issuingCaOf(signer).certificate.subject}"${kinds(signer.for)}`
    return [
      {
        code: 'signer-differs',
        message: `the cluster uses the CA ${used}, but the inventory names ${named === used ? 'another certificate of this name' : named}`,
        next: store.signing.adviceOnOtherCa,
      },
    ]
  })
}

/** Returns the warnings about a CA that also signs for others, for commands other than `plan` and `up`. */
export function sharedCaProblems(cluster: Cluster): Problem[] {
  return sharedCaWarnings(cluster).map((facts) => ({ error: new DeployError(facts), warning: true }))
}

/**
 * Only the user knows whether a CA also signs for others, and setting `for` records the answer. A root CA gets the
 * warning anyway, because members then admit the CAs below it too.
 */
function sharedCaWarnings({ pki: { signer } }: Cluster): ErrorFacts[] {
  if (signer?.for.includes('client') !== true) return []
  return orUnreadable(() => {
    const { subject, issuer } = issuingCaOf(signer).certificate
    const isRoot = subject === issuer
    if (signer.isForChosen && !isRoot) return []
    return [
      {
        code: 'signer-admits-others',
        message: `members admit every certificate of "${subject}"${isRoot ? ', a root, and of the CAs below it' : ''}; with the common name root, its owner is etcd's administrator`,
        next: [
          "if this CA also signs for others, let it sign only what clients see: tls.signer.for: ['server']",
          isRoot
            ? 'or use an issuing CA that signs only for this cluster'
            : "if it signs only for this cluster, confirm that: tls.signer.for: ['server', 'peer', 'client']",
        ],
      },
    ]
  })
}

/** A missing file of the signer must not stop a command that needs no certificate. */
function orUnreadable(find: () => ErrorFacts[]): ErrorFacts[] {
  try {
    return find()
  } catch (error) {
    if (!(error instanceof DeployError)) throw error
    return [{ message: `tls.signer.ca: ${error.message}`, next: error.next }]
  }
}
