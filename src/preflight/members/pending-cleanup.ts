import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { loginLayoutOf, needsPassword } from '#deployed/login/layout.ts'
import { noteOn, type Problem } from '#engine/problem.ts'
import type { Cluster, HostCluster } from '#inventory/model.ts'
import { isRemoved } from '#observe/members.ts'
import type { ObservedState } from '#observe/state.ts'
import type { Left } from '#pki/state.ts'

/** Hosts that were unreachable when their members were removed, and still need a cleanup. */
export function leftProblems(cluster: Cluster, left: readonly Left[], observed: ObservedState): Problem[] {
  return left
    .filter((each) => !isMoot(cluster, each) && isRemoved(each.memberId, observed))
    .map(({ node, since }) =>
      noteOn(node.name, {
        message: `removed from the cluster on ${since.slice(0, 10)}, but its host still needs a cleanup: ${cleanupRisk}`,
        next: [
          ...(node.name === node.peer.address ? [] : [`once the host answers: ${suggest`member remove ${node.name}`}`]),
          `to clean it up, or to forget it if it does not answer or you have done that by hand: ${suggest`member remove ${node.peer.address}`}`,
        ],
      }),
    )
}

export const cleanupRisk = 'etcd would start there again at boot, and its keys and data are still there'

/** Whether the inventory has the node again, or another node on its host. Then the cleanup would harm that member. */
export function isMoot({ nodes }: Cluster, { node }: Pick<Left, 'node'>): boolean {
  return nodes.some(({ name, peer }) => name === node.name || peer.address === node.peer.address)
}

/** Commands for an operator with root access to the host. */
export function byHand(cluster: HostCluster, instead = 'or by hand, as root there:'): string[] {
  const { data, wal } = cluster.paths
  const at = layoutOf(cluster)
  const folders = [data, ...(wal === undefined ? [] : [wal])]
  const isUnused = `! grep -qs ' ${data}/member/snap/db$' /proc/[0-9]*/maps`
  // The unit file is removed last. So if the host later has another purpose, pasting the same lines again does nothing.
  return [
    instead,
    `  ${disableOwn(cluster)} && ${isUnused} &&`,
    ...folders.map((folder) => `    mv -T ${folder}/member ${folder}/member.removed &&`),
    ...(cluster.tls.mode === 'off' ? [] : [`    rm -r ${at.tlsDir} ${at.adminDir} &&`]),
    ...(needsPassword(cluster) ? [`    rm -rf ${loginLayoutOf(cluster).dir} &&`] : []),
    `    rm ${at.unit}`,
  ]
}

/** Does nothing if the host has another purpose meanwhile, such as a member of another cluster. */
export function disableOwn(cluster: Cluster): string {
  const isOurs = `grep -q '^# Managed by etcd-deploy for cluster ${cluster.name};' ${layoutOf(cluster).unit}`
  return `${isOurs} && systemctl disable --now ${cluster.service.name}`
}
