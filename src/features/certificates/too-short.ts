import { suggest } from '#base/suggest.ts'
import { leafRequests } from '#desired/certificate-requests.ts'
import { isTooShort } from '#desired/renewal.ts'
import { isClientRevoked } from '#desired/revoked-clients.ts'
import { followsLifetime } from '#observe/follows-lifetime.ts'
import { reachedHosts } from '#observe/state.ts'
import { daysLeft, yearDays } from '#pki/reissue.ts'
import { requestLabel } from '#pki/signer/request.ts'
import type { PkiStore, StoredLeaf } from '#pki/store.ts'
import type { StatusFacts, StatusWarning } from '#session/status-section.ts'

/**
 * Returns the warnings of `status` about certificates with a shorter life than the inventory gives them, as nobody
 * expects their expiry. There are none if `maintain` runs on a schedule, as it renews them itself. Nor are there any
 * during an unfinished operation, which would refuse the command that they advise.
 */
export function tooShortWarnings(facts: StatusFacts, store: PkiStore | undefined): StatusWarning[] {
  const { cluster, observed, clusterId, operation, now } = facts
  if (store === undefined || clusterId === undefined || operation !== undefined || cluster.isMaintained === true)
    return []
  const short = leafRequests(cluster, new Map(reachedHosts(observed))).flatMap((request) => {
    const leaf = isClientRevoked(store, request) ? undefined : store.leaf(request.name, request.kind)
    return leaf !== undefined && isTooShort({ ...leaf, days: request.days }, store) ? [leaf] : []
  })
  const issuedByUs = short.filter(({ adopted }) => adopted !== true)
  // `adopted` certificates come from another tool, and `up` keeps them until the last third of their life. Warn of them
  // a year ahead, unless short lives are normal here because of `maintain` or a signer (`followsLifetime`).
  const adopted = short.filter((leaf) => leaf.adopted === true && daysLeft(leaf.certificate, now) < yearDays)
  return [
    ...warningOf(issuedByUs, suggest`up`),
    ...(followsLifetime(facts) ? [] : warningOf(adopted, suggest`rotate-certs`)),
  ]
}

function warningOf(leaves: readonly StoredLeaf[], command: string): StatusWarning[] {
  const [first] = leaves.map(({ certificate }) => certificate.notAfter.toISOString().slice(0, 10)).toSorted()
  if (first === undefined) return []
  return [
    {
      code: 'certificates-too-short',
      severity: 'attention',
      host: undefined,
      message: `certificates have a shorter life than new ones would get, and the first expires on ${first}: ${leaves.map(requestLabel).join(', ')}`,
      next: [`renew them, which needs no restart: ${command}`],
    },
  ]
}
