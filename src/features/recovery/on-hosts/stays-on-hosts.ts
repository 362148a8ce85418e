import { minorSeries } from '#etcd/releases/versions.ts'
import { isLarge } from '#features/past/api.ts'
import type { Cluster } from '#inventory/model.ts'
import type { SnapshotFacts } from '../restore/snapshot-fits.ts'

type Sizes = Pick<SnapshotFacts, 'sizeBytes' | 'totalSizeBytes'>

/**
 * Whether one member is restored, which sends the data to the others. Otherwise the controller sends it to each. etcd
 * 3.3 has no learners, and without TLS the data would cross the network unencrypted.
 */
export function staysOnHosts({ version, tls }: Pick<Cluster, 'version' | 'tls'>, data: Sizes): boolean {
  return isLarge(data) && minorSeries(version) !== '3.3' && tls.mode !== 'off'
}
