import { layoutOf } from '#deployed/layout.ts'
import { memberLeafName } from '#desired/certificate-names.ts'
import { leafRequests } from '#desired/certificate-requests.ts'
import { hostsClockMs } from '#desired/issue-times.ts'
import { isExpiring, isListExpiring, isOfNodes, type Renewal } from '#desired/renewal.ts'
import { isClientRevoked } from '#desired/revoked-clients.ts'
import type { Cluster } from '#inventory/model.ts'
import { certificatesInHostFile } from '#observe/certificates-in.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { hostAdminName } from '#pki/own-client.ts'
import type { PkiStore } from '#pki/store.ts'

/** The renewal that `maintain` runs: all certificates in the last third of their lifetime. */
export const inLastThird: Renewal = { kinds: new Set(['server', 'peer', 'client']), lastThird: true }

/**
 * Names the certificates that are old enough for this renewal, such as `node1 (peer)`. It checks those in `pki/`, and
 * the copies on the hosts, as a host may have missed the last renewal. `renewal` selects the kinds, nodes and age.
 */
export function dueForRenewal(
  cluster: Cluster,
  store: PkiStore,
  observed: ObservedState,
  renewal = inLastThird,
): string[] {
  if (cluster.tls.mode === 'off') return []
  const { kinds, nodes } = renewal
  const at = layoutOf(cluster)
  const paths = { server: at.serverCert, peer: at.peerCert, client: at.adminCert }
  const hosts = reachedHosts(observed)
  const onHosts = hosts
    .filter(([name]) => nodes?.has(name) !== false)
    .flatMap(([host, reachedHost]) =>
      [...kinds].flatMap((kind) => {
        const name = kind === 'client' ? hostAdminName(host) : memberLeafName(cluster, host)
        // Judge the host's copy with the facts that `pki/` has about this name. `days` is the lifetime of a new
        // certificate.
        const about = { ...store.leaf(name, kind), name, kind, days: cluster.tls.leafDays }
        return certificatesInHostFile(reachedHost, paths[kind])
          .slice(0, 1)
          .map((certificate) => ({ ...about, certificate }))
      }),
    )
  const inPki = leafRequests(cluster, new Map(hosts))
    .filter((request) => kinds.has(request.kind) && (nodes === undefined || isOfNodes(request, nodes)))
    .filter((request) => !isClientRevoked(store, request))
    .flatMap(({ name, kind, days }) => {
      const leaf = store.leaf(name, kind)
      return leaf === undefined ? [] : [{ ...leaf, days }]
    })
  const now = new Date(hostsClockMs(observed, Date.now(), cluster.tls.leafDays))
  const due = [...inPki, ...onHosts].filter((leaf) => isExpiring(renewal, leaf, store, now))
  return [
    ...new Set(due.map(({ name, kind }) => `${name} (${kind})`)),
    ...(isListExpiring(renewal, store, cluster) ? ['the revocation list'] : []),
  ]
}
