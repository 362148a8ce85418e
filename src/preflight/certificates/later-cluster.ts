import { layoutOf } from '#deployed/layout.ts'
import type { Cluster } from '#inventory/model.ts'
import { certificatesInHostFile } from '#observe/certificates-in.ts'
import { reachedHosts, type ObservedBootstrapMarker, type ObservedState, type ReachedHost } from '#observe/state.ts'
import { isSameCa } from '#pki/certificate.ts'
import type { PkiStore } from '#pki/store.ts'

/**
 * Returns the hosts' bootstrap marker if their cluster was created with a later copy of this `pki/`, for example by a
 * restore on another controller.
 */
export function laterCluster(
  cluster: Cluster,
  observed: ObservedState,
  store: PkiStore | undefined,
): ObservedBootstrapMarker | undefined {
  if (store === undefined) return undefined
  // `formed` is the marker of a bootstrapped cluster. `pki/` has one too, and lists earlier clusters as `closed`.
  const hosts = reachedHosts(observed).flatMap(([, hostState]) => (hostState.formed === undefined ? [] : [hostState]))
  const marker = hosts[0]?.formed
  if (marker?.cluster !== cluster.name) return undefined
  const isOurs = hosts.every(
    (hostState) => hostState.formed?.clusterId === marker.clusterId && trustsOurCa(cluster, hostState, store),
  )
  const known = [...store.records.closed, ...(store.records.formed === undefined ? [] : [store.records.formed])]
  const isLater = known.every(({ clusterId, formedAt }) => clusterId !== marker.clusterId && formedAt < marker.formedAt)
  return isOurs && isLater ? marker : undefined
}

export function trustsOurCa(cluster: Cluster, hostState: ReachedHost, store: PkiStore): boolean {
  const trusted = certificatesInHostFile(hostState, layoutOf(cluster).peerCa)
  return store.trust().peer.some((ourCa) => trusted.some((ca) => isSameCa(ourCa, ca)))
}
