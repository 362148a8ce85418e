import { layoutOf } from '#deployed/layout.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { localClientUrl } from '#inventory/network/urls.ts'

/** The arguments of use-member.sh, in their order. */
export function memberAccess(cluster: Cluster, node: Node): string[] {
  const at = layoutOf(cluster)
  const url = [localClientUrl(cluster, node), ...foundLines(node)].join('\n')
  return [cluster.service.name, at.etcdctl, at.adminCa, at.adminCert, at.adminKey, url]
}

/** How to reach the member as long as it runs as another tool has set it up. */
function foundLines({ found }: Node): string[] {
  if (found === undefined) return []
  const { url, etcdctl, ca, cert, key } = found.access
  return [found.pid, etcdctl, url, ca, cert, key]
}
