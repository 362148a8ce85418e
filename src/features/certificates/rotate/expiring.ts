import { layoutOf } from '#deployed/layout.ts'
import { memberLeafName } from '#desired/certificate-names.ts'
import { adminName, leafRequests } from '#desired/certificate-requests.ts'
import { hostsClockMs } from '#desired/issue-times.ts'
import { isExpiring, isListExpiring, type Renewal } from '#desired/renewal.ts'
import { isClientRevoked } from '#desired/revoked-clients.ts'
import type { Cluster } from '#inventory/model.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { readCertificates, type Certificate } from '#pki/certificate.ts'
import type { PkiStore } from '#pki/store.ts'

/** The renewal of `maintain`. */
export const inLastThird: Renewal = { kinds: new Set(['server', 'peer', 'client']), lastThird: true }

/** Lists the renewal's certificates that are old enough, in `pki/` or on a host that has missed its last renewal. */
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
    .flatMap(([host, { files }]) =>
      [...kinds].flatMap((kind) => {
        const name = kind === 'client' ? adminName : memberLeafName(cluster, host)
        const about = { ...store.leaf(name, kind), name, kind, days: cluster.tls.leafDays }
        return firstIn(files.get(paths[kind])?.text).map((certificate) => ({ ...about, certificate }))
      }),
    )
  const inPki = leafRequests(cluster, new Map(hosts))
    .filter((request) => kinds.has(request.kind) && nodes?.has(request.name) !== false)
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

function firstIn(text: string | undefined): Certificate[] {
  try {
    return readCertificates(text ?? '').slice(0, 1)
  } catch {
    return []
  }
}
