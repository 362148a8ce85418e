import type { NodeName } from '#inventory/model.ts'
import { hostAdminName, isAdminName, ownClient } from '#pki/own-client.ts'
import type { PkiStore, StoredLeaf } from '#pki/store.ts'

/** Returns the certificate of `etcdctl` on a host. */
export function hostAdminLeaf(store: PkiStore, node: NodeName): StoredLeaf | undefined {
  return store.leaf(hostAdminName(node), 'client') ?? sharedAdminLeaf(store)
}

/**
 * Returns the controller's admin certificate if the hosts still share it, until each host gets its own. They share it
 * if it is older than all admin certificates of hosts: it then comes from an earlier release, or from another tool
 * whose CA key is lost.
 */
export function sharedAdminLeaf(store: PkiStore): StoredLeaf | undefined {
  const admin = store.leaf(ownClient, 'client')
  if (admin === undefined) return undefined
  const hasHostAdmins = store.issued.some(
    ({ name, ca, revision }) =>
      name !== ownClient && isAdminName(name) && ca === admin.ca && revision <= admin.revision,
  )
  return hasHostAdmins ? undefined : admin
}
