import { minorSeries } from '#etcd/releases/versions.ts'
import { isLarge } from '#features/past/api.ts'
import type { Cluster } from '#inventory/model.ts'
import type { SnapshotFacts } from '#preflight/data/snapshot-fits.ts'

type Sizes = Pick<SnapshotFacts, 'sizeBytes' | 'totalSizeBytes'>

/** Whether one member is restored from this file, and sends it to the others. Otherwise the controller sends it to each. */
export function staysOnHosts(cluster: Pick<Cluster, 'version' | 'tls'>, data: Sizes): boolean {
  return isLarge(data) && canSendData(cluster)
}

/** etcd 3.3 has no learners, and without TLS the data would cross the network unencrypted. */
export function canSendData({ version, tls }: Pick<Cluster, 'version' | 'tls'>): boolean {
  return minorSeries(version) !== '3.3' && tls.mode !== 'off'
}
