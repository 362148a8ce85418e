import { layoutOf } from '#deployed/layout.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { localClientUrl } from '#inventory/network/urls.ts'

/** The arguments of use-member.sh, in their order. */
export function memberAccess(cluster: Cluster, node: Node): string[] {
  const layout = layoutOf(cluster)
  const url = [localClientUrl(cluster, node), ...unmanagedAccessLines(node)].join('\n')
  return [cluster.service.name, layout.etcdctl, layout.adminCa, layout.adminCert, layout.adminKey, url]
}

/** The lines that tell the script how to reach a member that another tool has set up. */
function unmanagedAccessLines({ found: unmanagedMember }: Node): string[] {
  if (unmanagedMember === undefined) return []
  const { url, etcdctl, ca, cert, key } = unmanagedMember.access
  return [unmanagedMember.pid, etcdctl, url, ca, cert, key]
}
