import type { Cluster, NodeName } from '#inventory/model.ts'

/** Node names cannot contain `@`, so no node can have this name. */
export const sharedLeafName = '@members'

/** Returns the name of a member's certificates in `pki/`, which all members can share. */
export function memberLeafName({ tls }: Pick<Cluster, 'tls'>, node: NodeName): string {
  return tls.certificates === 'shared' ? sharedLeafName : node
}
