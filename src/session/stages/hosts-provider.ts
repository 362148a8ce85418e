import type { DesiredHosts } from '#desired/state.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { Provider } from '#engine/playbook.ts'
import type { Problem } from '#engine/problem.ts'
import type { Cluster } from '#inventory/model.ts'
import { readHost } from '#observe/parse/host.ts'
import { etcdProbe, hostProbe, peerPortsProbes } from '#observe/probe/host.ts'
import { withOneSide } from '#observe/sides.ts'
import type { ObservedState } from '#observe/state.ts'
import { guard } from '#preflight/quorum/restart.ts'
import { checkUnfinished, unfinishedOperation } from '#preflight/unfinished.ts'
import { unreachableProblems } from '#preflight/unreachable.ts'

export type HostsProvider = Provider<DesiredHosts, ObservedState>

/** Provides the hosts without certificates and binaries. The cluster does not need to exist. */
export function hostsProvider(cluster: Cluster, recorded: OperationRecord | undefined): HostsProvider {
  /** The first reading is made without the locks, so no quorum check uses it. */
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
      (before = withOneSide({
        hosts: new Map([...readings].map(([name, reading]) => [name, readHost(cluster, reading)])),
      })),
    check: (observed) => [...otherOperation(recorded, observed), ...unreachableHosts(cluster, observed)],
    checkDesired: () => [],
    guard: (change, _, observed) => guard(cluster, change, observed),
    prepare: () => Promise.resolve({ cluster }),
  }
}

export function otherOperation(recorded: OperationRecord | undefined, observed: ObservedState): Problem[] {
  return checkUnfinished(unfinishedOperation(observed, recorded), undefined, observed)
}

export function unreachableHosts(cluster: Cluster, observed: ObservedState): Problem[] {
  return cluster.nodes.flatMap((node) => unreachableProblems(node, observed, { forming: false }))
}
