import { suggest } from '#base/suggest.ts'
import { leafRequests } from '#desired/certificate-requests.ts'
import { isTooShort } from '#desired/renewal.ts'
import { isClientRevoked } from '#desired/revoked-clients.ts'
import { followsLifetime } from '#observe/follows-lifetime.ts'
import { reachedHosts } from '#observe/state.ts'
import { daysLeft, yearDays } from '#pki/reissue.ts'
import { labelOf } from '#pki/signer/request.ts'
import type { PkiStore, StoredLeaf } from '#pki/store.ts'
import type { StatusFacts, StatusWarning } from '#session/status-section.ts'

/**
 * Warns of certificates with a shorter life than the inventory gives them, as nobody expects their expiry. `maintain`
 * renews them itself, and an unfinished operation would refuse the advice.
 */
export function tooShortWarnings(facts: StatusFacts, store: PkiStore | undefined): StatusWarning[] {
  const { cluster, observed, clusterId, operation, now } = facts
  if (store === undefined || clusterId === undefined || operation !== undefined || cluster.isMaintained === true)
    return []
  const short = leafRequests(cluster, new Map(reachedHosts(observed))).flatMap((request) => {
    const leaf = isClientRevoked(store, request) ? undefined : store.leaf(request.name, request.kind)
    return leaf !== undefined && isTooShort({ ...leaf, days: request.days }, store) ? [leaf] : []
  })
  const own = short.filter(({ adopted }) => adopted !== true)
  // `up` keeps adopted certificates until their last third. Without a schedule, they get the warning of long ones.
  const adopted = short.filter((leaf) => leaf.adopted === true && daysLeft(leaf.certificate, now) < yearDays)
  return [...warningOf(own, suggest`up`), ...(followsLifetime(facts) ? [] : warningOf(adopted, suggest`rotate-certs`))]
}

function warningOf(leaves: readonly StoredLeaf[], command: string): StatusWarning[] {
  const [first] = leaves.map(({ certificate }) => certificate.notAfter.toISOString().slice(0, 10)).toSorted()
  if (first === undefined) return []
  return [
    {
      code: 'certificates-too-short',
      severity: 'attention',
      host: undefined,
      message: `certificates have a shorter life than new ones would get, and the first expires on ${first}: ${leaves.map(labelOf).join(', ')}`,
      next: [`renew them, which needs no restart: ${command}`],
    },
  ]
}
