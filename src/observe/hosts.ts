import type { Emit } from '#engine/events.ts'
import { observe } from '#engine/observe.ts'
import type { Connection } from '#host/host.ts'
import type { Cluster } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { commandTimeout } from '#inventory/timeouts.ts'
import { readStoredLists, withStoredLists } from './data/stored-member-list.ts'
import { asUnmanagedHost } from './foreign/as-found.ts'
import { readHost } from './parse/host.ts'
import { warnOfPartitions, withOnePartition } from './partitions.ts'
import { etcdProbe, hostProbe, peerPortsProbes } from './probe/host.ts'
import type { ProbeOf } from './probe/parsed.ts'
import type { ObservedState } from './state.ts'

/** What is needed to read the hosts: their SSH connections by node name, and `emit` for warnings and progress. */
export interface ObserveContext {
  cluster: Cluster
  connections: ReadonlyMap<string, Connection>
  emit: Emit
  signal: AbortSignal
  /** Each host also connects to the peer ports of the others, as etcd notices a broken link only after some seconds. */
  testsLinks?: true
}

/**
 * Reads all hosts and members, each host with one command, and then the member lists of stopped members. That command
 * runs several probes, scripts that change nothing; `extraProbes` adds the caller's own. A host that hangs delays the
 * result by seconds only.
 */
export async function observeHosts(
  { cluster, ...context }: ObserveContext,
  extraProbes: readonly ProbeOf[] = [],
): Promise<ObservedState> {
  const extraProbesFor = (host: string) => extraProbes.map((createProbe) => createProbe(clusterOn(cluster, host)))
  const connected = cluster.nodes.filter(({ name }) => context.connections.get(name)?.kind === 'connected')
  const probes = (host: string) => {
    const node = cluster.nodes.find(({ name }) => name === host)
    if (node === undefined) return []
    const linkProbes = context.testsLinks === true ? peerPortsProbes({ nodes: connected }, host, undefined) : []
    return [hostProbe(cluster, node), etcdProbe(cluster, node), ...linkProbes, ...extraProbesFor(host)]
  }
  const timeoutMs = (host: string): number => Math.min(maxTimeoutMs, commandTimeout(cluster)(host))
  const names = [...context.connections.keys()].filter((name) => cluster.nodes.some((node) => node.name === name))
  const readings = await observe({ ...context, probes, timeoutMs, concurrency: cluster.concurrency }, names)
  const read = {
    hosts: new Map(
      [...readings].map(([name, reading]) => [
        name,
        // If another tool has set up this member, describe it like one of ours, so that it counts for the quorum.
        asUnmanagedHost(cluster, name, readHost(cluster, reading, extraProbesFor(name))),
      ]),
    ),
  }
  // The member lists show whether the hosts have split into separate clusters (partitions). If so, only the answers of
  // one of them count, and the user is warned.
  const observed = withOnePartition(withStoredLists(read, await readStoredLists({ cluster, ...context }, read)))
  warnOfPartitions(context.emit, observed)
  return observed
}

const maxTimeoutMs = 15_000
