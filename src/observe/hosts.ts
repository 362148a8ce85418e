import type { Emit } from '#engine/events.ts'
import { observe } from '#engine/observe.ts'
import type { Connection } from '#host/host.ts'
import type { Cluster } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { commandTimeout } from '#inventory/timeouts.ts'
import { readStoredLists, withStoredLists } from './data/stored-member-list.ts'
import { asFound } from './foreign/as-found.ts'
import { readHost } from './parse/host.ts'
import { etcdProbe, hostProbe, peerPortsProbes } from './probe/host.ts'
import type { ProbeOf } from './probe/parsed.ts'
import { warnOfSides, withOneSide } from './sides.ts'
import type { ObservedState } from './state.ts'

export interface ObserveContext {
  cluster: Cluster
  connections: ReadonlyMap<string, Connection>
  emit: Emit
  signal: AbortSignal
  /** Each host also connects to the peer ports of the others, as etcd notices a cut link only after some seconds. */
  testsLinks?: true
}

/** Reads all hosts and members, each host with one command, and then the member lists of stopped members. A host that hangs delays the result by seconds only. */
export async function observeHosts(
  { cluster, ...context }: ObserveContext,
  more: readonly ProbeOf[] = [],
): Promise<ObservedState> {
  const moreOf = (host: string) => more.map((of) => of(clusterOn(cluster, host)))
  const connected = cluster.nodes.filter(({ name }) => context.connections.get(name)?.kind === 'connected')
  const probes = (host: string) => {
    const node = cluster.nodes.find(({ name }) => name === host)
    if (node === undefined) return []
    const ofLinks = context.testsLinks === true ? peerPortsProbes({ nodes: connected }, host, undefined) : []
    return [hostProbe(cluster, node), etcdProbe(cluster, node), ...ofLinks, ...moreOf(host)]
  }
  const timeoutMs = (host: string): number => Math.min(longestMs, commandTimeout(cluster)(host))
  const names = [...context.connections.keys()].filter((name) => cluster.nodes.some((node) => node.name === name))
  const readings = await observe({ ...context, probes, timeoutMs, concurrency: cluster.concurrency }, names)
  const read = {
    hosts: new Map(
      [...readings].map(([name, reading]) => [name, asFound(cluster, name, readHost(cluster, reading, moreOf(name)))]),
    ),
  }
  const observed = withOneSide(withStoredLists(read, await readStoredLists({ cluster, ...context }, read)))
  warnOfSides(context.emit, observed)
  return observed
}

const longestMs = 15_000
