import type { Cluster } from '#inventory/model.ts'

/** Matches the shared state of every cluster on a host. */
export const sharedStatePattern = '/var/lib/etcd-deploy/*.shared/*.age'

/** Reads a host's list of the files that match the pattern. Leaves out every line that is not the path of a state. */
export function sharedStatesIn(list: string): string[] {
  const path = /^\/var\/lib\/etcd-deploy\/[A-Za-z\d][\w.-]{0,62}\.shared\/[A-Za-z\d][\w.-]{0,62}\.age$/
  return list.split('\n', 100).filter((line) => path.test(line))
}

/** The encrypted state on a host. It is not in `stateDir`, because it exists before a member and outlives it. */
export function sharedStatePath({ name, service }: Pick<Cluster, 'name' | 'service'>): string {
  return `/var/lib/etcd-deploy/${service.name}.shared/${name}.age`
}
