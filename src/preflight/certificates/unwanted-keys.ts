import type { ErrorFacts } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { UnwantedKeys } from '#desired/unused-keys.ts'
import { requestLabel } from '#pki/signer/request.ts'
import type { IssuedLeaf } from '#pki/state.ts'
import type { PkiStore } from '#pki/store.ts'

type Warning = Pick<ErrorFacts, 'code' | 'message'> & { next: string[] }

const code = 'keys-not-revoked'

/**
 * Warns about keys that still give access to the cluster although they must not, and advises how to revoke them.
 *
 * No member needs the `unused` certificates. A host that has left the cluster has the keys of the others: members still
 * need those `inUse`, and the `foreign` ones come from another tool, so clients may use them too.
 */
export function unwantedKeyWarnings(store: PkiStore, { unused, inUse, foreign }: UnwantedKeys): Warning[] {
  const replaceCa = `replace the CA: ${suggest`rotate-certs --ca`}`
  const warnings: Warning[] = []
  if (unused.length > 0)
    warnings.push({
      code,
      message: `certificates that no member uses are not revoked: ${certificateLabels(unused)}`,
      next: [store.canSignCrl ? `to revoke them: ${suggest`up`}` : replaceCa],
    })
  if (inUse.length > 0)
    warnings.push({
      code,
      message: `a former host may have the keys of certificates that members still need: ${certificateLabels(inUse)}`,
      next: [adviceToReplace(store, replaceCa)],
    })
  if (foreign.length > 0)
    warnings.push({
      code,
      message: `a former host may have the keys of another tool's certificates, which clients may use too: ${certificateLabels(foreign)}`,
      next: store.canSignCrl
        ? [...new Set(foreign.map(({ serial }) => `once no client uses it: ${suggest`certs revoke ${serial}`}`))]
        : [replaceCa],
    })
  return warnings
}

/** Names these certificates for a message, each name once. */
export function certificateLabels(leaves: readonly IssuedLeaf[]): string {
  return [...new Set(leaves.map(requestLabel))].join(', ')
}

function adviceToReplace(store: PkiStore, replaceCa: string): string {
  // More than one generation of the CA is trusted only during a rotation.
  if (store.trusted.length > 1) return `finish the CA rotation, which replaces them: ${suggest`rotate-certs --ca`}`
  return store.canIssue ? `to replace them, once all hosts answer: ${suggest`rotate-certs`}` : replaceCa
}
