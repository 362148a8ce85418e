import type { Cluster } from '../inventory/model.ts'

/** Matches the shared state of every cluster on a host. */
export const sharedStatePattern = '/var/lib/etcd-deploy/*.shared/*.age'

/** The encrypted state on a host. It is not in `stateDir`, because it exists before a member and outlives it. */
export function sharedStatePath({ name, service }: Pick<Cluster, 'name' | 'service'>): string {
  return `/var/lib/etcd-deploy/${service.name}.shared/${name}.age`
}
