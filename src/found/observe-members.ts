import { DeployError } from '#base/errors.ts'
import { manual } from '#base/manual.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { heldData } from '#observe/foreign/held-data.ts'
import { observeHosts, type ObserveContext } from '#observe/hosts.ts'
import type { ProbeOf } from '#observe/probe/parsed.ts'
import { reached, type ObservedState, type ReachedHost } from '#observe/state.ts'
import { asMember } from './as-member.ts'
import { findEtcd } from './find-etcd.ts'

/**
 * Reads all hosts, including members that another tool has set up. In the returned cluster, `node.found` says how to
 * reach such a member. Only for commands that change no member, and for `adopt`. `more` are further scripts to run on
 * each host.
 *
 * A host without etcdctl is lent a temporary one. With `lendsNothing` it is not, so its member is detected, but not
 * queried.
 */
export async function observeMembers(
  context: ObserveContext & { lendsNothing?: true },
  more: readonly ProbeOf[] = [],
): Promise<{ cluster: Cluster; observed: ObservedState }> {
  return withUnmanagedMembers(context, await observeHosts(context, more), more)
}

/** Works like `observeMembers`, for a caller that has just read the hosts. */
export async function withUnmanagedMembers(
  context: ObserveContext & { lendsNothing?: true },
  observed: ObservedState,
  more: readonly ProbeOf[] = [],
): Promise<{ cluster: Cluster; observed: ObservedState }> {
  const { cluster } = context
  const unmanagedNodes = cluster.nodes.filter((node) => runsUnmanaged(cluster, node, reached(observed, node.name)))
  if (unmanagedNodes.length === 0) return { cluster, observed }
  const now = new Date()
  const onLendingError = (host: string, { message }: Error): void =>
    context.emit({
      type: 'warning',
      host,
      message: `the member cannot be asked, because its host has no etcdctl: ${message}`,
      next: [`install etcdctl on the host, or set binaries in the inventory: ${manual('docs/air-gapped.md')}`],
    })
  const lending = { ...context, onLendingError, isRefused: () => context.lendsNothing === true }
  const nodeEntries = await Promise.all(
    unmanagedNodes.map(async (node): Promise<[string, Node]> => {
      const all = await findEtcd(lending, node.name, layoutOf(cluster).adminDir).catch((error: unknown) => {
        if (context.signal.aborted || !(error instanceof DeployError)) throw error
        const message = `the etcd that uses its data could not be examined: ${error.answered ?? error.message}`
        context.emit({ type: 'warning', code: 'host-unreadable', host: node.name, message })
        return []
      })
      // A host may run several etcds. The node's is the one with its data directory, or with the directory from which
      // that data has yet to be converted (`foundData`).
      const etcdOfNode = all.find(({ dataDir }) =>
        [clusterOn(cluster, node).paths.data, node.foundData].includes(dataDir),
      )
      return [node.name, etcdOfNode === undefined ? node : { ...node, found: asMember(etcdOfNode, now) }]
    }),
  )
  const byName = new Map(nodeEntries)
  const withUnmanaged = { ...cluster, nodes: cluster.nodes.map((node) => byName.get(node.name) ?? node) }
  return { cluster: withUnmanaged, observed: await observeHosts({ ...context, cluster: withUnmanaged }, more) }
}

/** Whether etcd-deploy's service is not running, while an etcd of another tool uses the data directory of this node. */
function runsUnmanaged(cluster: Cluster, node: Node, hostState: ReachedHost | undefined): boolean {
  return (
    hostState?.process === undefined &&
    (hostState?.others ?? []).some((other) => heldData(clusterOn(cluster, node), other).length > 0)
  )
}
