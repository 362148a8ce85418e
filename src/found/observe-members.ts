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
 * Reads all hosts, also with members that another tool has set up: the returned cluster tells how to reach these. Only
 * for commands that change no member, and for `adopt`. With `lendsNothing`, a member whose host has no etcdctl is
 * found, but not asked.
 */
export async function observeMembers(
  context: ObserveContext & { lendsNothing?: true },
  more: readonly ProbeOf[] = [],
): Promise<{ cluster: Cluster; observed: ObservedState }> {
  return withFoundMembers(context, await observeHosts(context, more), more)
}

/** Works like `observeMembers`, for a caller that has just read the hosts. */
export async function withFoundMembers(
  context: ObserveContext & { lendsNothing?: true },
  observed: ObservedState,
  more: readonly ProbeOf[] = [],
): Promise<{ cluster: Cluster; observed: ObservedState }> {
  const { cluster } = context
  const others = cluster.nodes.filter((node) => runsAsFound(cluster, node, reached(observed, node.name)))
  if (others.length === 0) return { cluster, observed }
  const now = new Date()
  const onLendingError = (host: string, { message }: Error): void =>
    context.emit({
      type: 'warning',
      host,
      message: `the member cannot be asked, because its host has no etcdctl: ${message}`,
      next: [`install etcdctl on the host, or set binaries in the inventory: ${manual('docs/air-gapped.md')}`],
    })
  const lending = { ...context, onLendingError, isRefused: () => context.lendsNothing === true }
  const found = await Promise.all(
    others.map(async (node): Promise<[string, Node]> => {
      const all = await findEtcd(lending, node.name, layoutOf(cluster).adminDir).catch(() => [])
      const own = all.find(({ dataDir }) => [clusterOn(cluster, node).paths.data, node.foundData].includes(dataDir))
      return [node.name, own === undefined ? node : { ...node, found: asMember(own, now) }]
    }),
  )
  const byName = new Map(found)
  const withFound = { ...cluster, nodes: cluster.nodes.map((node) => byName.get(node.name) ?? node) }
  return { cluster: withFound, observed: await observeHosts({ ...context, cluster: withFound }, more) }
}

/** Our service does not run, but an etcd of another tool uses the data directory of this node. */
function runsAsFound(cluster: Cluster, node: Node, on: ReachedHost | undefined): boolean {
  return (
    on?.process === undefined &&
    (on?.others ?? []).some((other) => heldData(clusterOn(cluster, node), other).length > 0)
  )
}
