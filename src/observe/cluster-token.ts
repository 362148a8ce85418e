import { plainWord } from '#base/plain-word.ts'
import { layoutOf } from '#deployed/layout.ts'
import { envValues } from '#etcd/settings/env-file.ts'
import type { Cluster } from '#inventory/model.ts'
import type { ReachedHost } from './state.ts'

/** The token in a host's settings must be a plain word, as it is copied to `pki/` and to other hosts' settings. */
export function clusterTokenOn(cluster: Cluster, hostState: ReachedHost | undefined): string | undefined {
  return clusterTokenIn(hostState?.files.get(layoutOf(cluster).env)?.text ?? '')
}

export function clusterTokenIn(settings: string): string | undefined {
  const token = envValues(settings)['ETCD_INITIAL_CLUSTER_TOKEN']
  return token && plainWord(token)
}
