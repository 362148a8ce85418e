import { DeployError, type ErrorFacts } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Problem } from '#engine/problem.ts'
import type { Cluster } from '#inventory/model.ts'
import { differsFromSigner } from '#pki/signer/differs.ts'
import { issuingCaOf } from '#pki/signer/issuing-ca.ts'
import { requestLabel, type WantedLeaf } from '#pki/signer/request.ts'
import type { PkiStore } from '#pki/store.ts'

/**
 * Warns in `plan` and `up` about `tls.signer`, an external CA that signs the cluster's certificates. The `outdated`
 * certificates differ from the inventory but work, so their replacement can wait.
 */
export function signerProblems(
  cluster: Cluster,
  store: PkiStore | undefined,
  outdated: readonly WantedLeaf[],
): Problem[] {
  if (cluster.tls.mode === 'off') return []
  const outdatedWarning = {
    message: `these certificates work, but differ from the inventory: ${outdated.map(requestLabel).join(', ')}`,
    next:
      store?.signing.isByHand === true
        ? `to replace them: ${suggest`certs request --out DIR`}`
        : `${suggest`up`} replaces them once all members are healthy`,
  }
  const all = [
    ...signerDifferences(store),
    ...sharedCaWarnings(cluster),
    ...(outdated.length > 0 ? [outdatedWarning] : []),
  ]
  return all.map((facts) => ({ error: new DeployError(facts), warning: true }))
}

/** Only a rotation changes the CA of a cluster, so an edit of `tls.signer` alone has no effect. */
export function signerDifferences(store: PkiStore | undefined): ErrorFacts[] {
  return orUnreadable(() => {
    // A difference does not matter during a rotation (`next` is set), or before the present CA has signed anything.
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
 * Warns if the signer issues client certificates, as members then admit everybody with a certificate of that CA. Only
 * the user knows whether the CA also signs for others, so an explicit `tls.signer.for` ends the warning. A root CA gets
 * it anyway, because members then admit the CAs below it too.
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

/**
 * Returns the warnings of `find`. If that cannot read a file of the signer, returns this failure as a warning instead:
 * it must not stop a command that needs no certificate.
 */
function orUnreadable(find: () => ErrorFacts[]): ErrorFacts[] {
  try {
    return find()
  } catch (error) {
    if (!(error instanceof DeployError)) throw error
    return [{ message: `tls.signer.ca: ${error.message}`, next: error.next }]
  }
}
