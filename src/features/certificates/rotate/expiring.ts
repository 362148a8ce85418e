import { hostsClockMs } from '../../../desired/issue-times.ts'
import { leafRequests } from '../../../desired/certificate-requests.ts'
import type { Renewal } from '../../../desired/renewal.ts'
import { isClientRevoked } from '../../../desired/revoked-clients.ts'
import { layoutOf } from '../../../etcd/layout.ts'
import type { Cluster } from '../../../inventory/model.ts'
import { reachedHosts, type ObservedState } from '../../../observe/state.ts'
import { readCertificates, type Certificate } from '../../../pki/certificate.ts'
import { daysLeft } from '../../../pki/reissue.ts'
import type { PkiStore } from '../../../pki/store.ts'

/** Whether a certificate of this renewal expires soon: in `pki/`, or on a host that has missed its last renewal. */
export function isAnyExpiring(cluster: Cluster, store: PkiStore, observed: ObservedState, renewal: Renewal): boolean {
  const { kinds, nodes, withinDays = Infinity } = renewal
  const at = layoutOf(cluster)
  const paths = { server: at.serverCert, peer: at.peerCert, client: at.adminCert }
  const hosts = reachedHosts(observed)
  const onHosts = hosts
    .filter(([name]) => nodes?.has(name) !== false)
    .flatMap(([, { files }]) => [...kinds].flatMap((kind) => firstIn(files.get(paths[kind])?.text)))
  const inPki = leafRequests(cluster, new Map(hosts))
    .filter((request) => kinds.has(request.kind) && nodes?.has(request.name) !== false)
    .filter((request) => !isClientRevoked(store, request))
    .flatMap(({ name, kind }) => store.leaf(name, kind)?.certificate ?? [])
  const now = new Date(hostsClockMs(observed, Date.now(), cluster.tls.leafDays))
  const isListDue = nodes === undefined && store.crlNextUpdate.getTime() - Date.now() < withinDays * 86_400_000
  return isListDue || [...onHosts, ...inPki].some((certificate) => daysLeft(certificate, now) < withinDays)
}

function firstIn(text: string | undefined): Certificate[] {
  try {
    return readCertificates(text ?? '').slice(0, 1)
  } catch {
    return []
  }
}
