import { plainWord } from '../base/plain-word.ts'
import { layoutOf } from '../etcd/layout.ts'
import { envValues } from '../etcd/settings/env-file.ts'
import type { Cluster } from '../inventory/model.ts'
import type { ReachedHost } from './state.ts'

/** The token of the cluster in the settings of a host. It gets into `pki/` and the settings of other hosts, so it must be a plain word. */
export function clusterTokenOn(cluster: Cluster, on: ReachedHost | undefined): string | undefined {
  const token = envValues(on?.files.get(layoutOf(cluster).env)?.text ?? '')['ETCD_INITIAL_CLUSTER_TOKEN']
  return token && plainWord(token)
}
