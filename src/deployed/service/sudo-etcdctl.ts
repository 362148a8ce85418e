import { basename } from 'node:path/posix'

import type { Cluster } from '#inventory/model.ts'
import { layoutOf } from '../layout.ts'

/** Returns the command to run etcdctl on a host. A second service on the same host has its own etcdctl. */
export function sudoEtcdctl(cluster: Pick<Cluster, 'paths' | 'service'>): string {
  const { wrapper } = layoutOf(cluster)
  return `sudo ${cluster.paths.wrapper === undefined ? basename(wrapper) : wrapper}`
}
