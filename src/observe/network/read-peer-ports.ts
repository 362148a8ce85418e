import { observe } from '#engine/observe.ts'
import type { Probe } from '#engine/playbook.ts'
import { commandTimeout } from '#inventory/timeouts.ts'
import type { ObserveContext } from '../hosts.ts'
import { readPeerPorts } from '../parse/network.ts'
import { peerPortsProbes } from '../probe/host.ts'
import { reachedHosts, withHost, type ObservedState } from '../state.ts'

/** Adds whether each host reaches the peer ports of the others, with one command on each. */
export async function withPeerPorts(
  { cluster, connections, signal }: Pick<ObserveContext, 'cluster' | 'connections' | 'signal'>,
  observed: ObservedState,
): Promise<ObservedState> {
  const probes = (host: string): Probe[] => peerPortsProbes(cluster, host, observed)
  const hosts = reachedHosts(observed).flatMap(([host]) => (probes(host).length > 0 ? host : []))
  const { concurrency } = cluster
  const observer = { connections, signal, concurrency, probes, timeoutMs: commandTimeout(cluster), emit: () => {} }
  return [...(await observe(observer, hosts))].reduce(
    (state, [host, reading]) =>
      reading.kind === 'read' ? withHost(state, host, () => readPeerPorts(reading.outputs)) : state,
    observed,
  )
}
