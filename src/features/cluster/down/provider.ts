import { suggest } from '#base/suggest.ts'
import type { Cluster } from '#inventory/model.ts'
import { mayBeLost } from '#observe/member-state.ts'
import { hostProbe, etcdProbe } from '#observe/probe/host.ts'
import { reachedHosts } from '#observe/state.ts'
import { checkHostIsOurs } from '#preflight/data/foreign.ts'
import { unreachableProblems } from '#preflight/unreachable.ts'
import { hostsProvider, type HostsProvider } from '#session/stages/hosts-provider.ts'

interface Removal {
  /** Nodes whose hosts may stay unreachable. */
  without?: ReadonlySet<string>
  /** The ID that etcd gave this cluster, if known. */
  clusterId?: string | undefined
  keepsBinaries?: boolean
  keepsSecrets?: boolean
  keepsUnitOn?: readonly string[]
  /** The advice for a host that does not answer. */
  ifLost?: (name: string) => string[]
}

/**
 * Removes all members and their files, without a quorum check. Accepts an unfinished operation, because after a
 * permanent quorum loss only `down` can end it.
 */
export function downProvider(
  cluster: Cluster,
  { without = new Set(), clusterId, ifLost = waysOfDown, ...kept }: Removal = {},
): HostsProvider {
  return {
    ...hostsProvider(cluster, undefined),
    probes: (host, when) => {
      // A restore continues with the last reading, in which the member is stopped and the probe of etcd is quick.
      const isLast = when === 'during changes' && kept.keepsUnitOn?.includes(host) === true
      return cluster.nodes
        .filter(({ name }) => name === host)
        .flatMap((node) => [hostProbe(cluster, node), ...(isLast ? [etcdProbe(cluster, node)] : [])])
    },
    check(observed) {
      const unreachable = cluster.nodes.flatMap((node) => {
        const isLost = without.has(node.name)
        const also = [
          ...(isLost
            ? [`a restore without this host needs: ${suggest`snapshot restore FILE --gone ${node.name}`}`]
            : ifLost(node.name)),
          `if this host ever starts again, its member accepts writes; to stop it, run there as root: systemctl disable --now ${cluster.service.name}`,
        ]
        const isAway = isLost || mayBeLost(cluster, node.name, observed)
        const problems = unreachableProblems(node, observed, { forming: false, also: isAway ? also : [] })
        return isLost ? problems.map((problem) => ({ ...problem, warning: true as const })) : problems
      })
      const foreign = reachedHosts(observed).flatMap(([host, on]) => checkHostIsOurs(cluster, host, on, clusterId))
      return [...unreachable, ...foreign]
    },
    guard: () => undefined,
    prepare: () => Promise.resolve({ cluster, ...kept }),
  }
}

function waysOfDown(name: string): string[] {
  return [
    `if this host is lost permanently: ${suggest`down --without ${name}`}`,
    `or, to restore a snapshot without it: ${suggest`snapshot restore --replace FILE --gone ${name}`}`,
  ]
}
