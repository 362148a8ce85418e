import { memberLeafName } from '#desired/certificate-names.ts'
import type { Cluster } from '#inventory/model.ts'
import { hostAdminName, ownClient } from '#pki/own-client.ts'
import type { IssuedLeaf } from '#pki/state.ts'

/** Whether the controller, or the host of a node in the inventory, gets the certificates of this name. */
export function isOfPresentHost(cluster: Cluster, { name, kind }: Pick<IssuedLeaf, 'name' | 'kind'>): boolean {
  if (kind === 'client') return name === ownClient || cluster.nodes.some((node) => name === hostAdminName(node.name))
  return cluster.nodes.some((node) => name === memberLeafName(cluster, node.name))
}
