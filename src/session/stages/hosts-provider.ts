import type { DesiredHosts } from '#desired/state.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { Provider } from '#engine/playbook.ts'
import type { Problem } from '#engine/problem.ts'
import type { Cluster } from '#inventory/model.ts'
import { readHost } from '#observe/parse/host.ts'
import { withOnePartition } from '#observe/partitions.ts'
import { etcdProbe, hostProbe, peerPortsProbes } from '#observe/probe/host.ts'
import type { ObservedState } from '#observe/state.ts'
import { guard } from '#preflight/quorum/restart.ts'
import { checkUnfinished, unfinishedOperation } from '#preflight/unfinished.ts'
import { unreachableProblems } from '#preflight/unreachable.ts'

export type HostsProvider = Provider<DesiredHosts, ObservedState>

/**
 * Returns a provider, which tells the engine how to read and check the hosts, for runs that need neither certificates
 * nor binaries. The cluster does not need to exist. `recorded` is the controller's record of an unfinished operation.
 */
export function hostsProvider(cluster: Cluster, recorded: OperationRecord | undefined): HostsProvider {
  /**
   * The previous reading of the hosts, which is needed to build the probes that test the peer ports. The first reading
   * therefore lacks these probes, but it is made without the locks, so no quorum check uses it.
   */
  let before: ObservedState | undefined
  return {
    probes: (host, when = 'before changes') =>
      cluster.nodes
        .filter(({ name }) => name === host)
        .flatMap((node) => [
          hostProbe(cluster, node),
          etcdProbe(cluster, node),
          ...(when === 'during changes' || before === undefined ? [] : peerPortsProbes(cluster, host, before)),
        ]),
    observedFrom: (readings) =>
      (before = withOnePartition({
        hosts: new Map([...readings].map(([name, reading]) => [name, readHost(cluster, reading)])),
      })),
    check: (observed) => [...otherOperation(recorded, observed), ...unreachableHosts(cluster, observed)],
    checkDesired: () => [],
    guard: (change, _, observed) => guard(cluster, change, observed),
    prepare: () => Promise.resolve({ cluster }),
  }
}

/** Refuses if any operation is unfinished, according to the controller (`recorded`) or the hosts. */
export function otherOperation(recorded: OperationRecord | undefined, observed: ObservedState): Problem[] {
  return checkUnfinished(unfinishedOperation(observed, recorded), undefined, observed)
}

export function unreachableHosts(cluster: Cluster, observed: ObservedState): Problem[] {
  return cluster.nodes.flatMap((node) => unreachableProblems(node, observed, { forming: false }))
}
