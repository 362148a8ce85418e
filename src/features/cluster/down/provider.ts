import { suggest } from '#base/suggest.ts'
import type { Cluster } from '#inventory/model.ts'
import { mayBeLost } from '#observe/member-state.ts'
import { hostProbe, etcdProbe } from '#observe/probe/host.ts'
import { reachedHosts } from '#observe/state.ts'
import { checkHostIsOurs } from '#preflight/data/foreign.ts'
import { checkRenamableData } from '#preflight/data/renamable.ts'
import { unreachableProblems } from '#preflight/unreachable.ts'
import { hostsProvider, type HostsProvider } from '#session/stages/hosts-provider.ts'

interface Removal {
  /** Nodes whose hosts may stay unreachable. */
  without?: ReadonlySet<string>
  /** The ID that etcd gave this cluster, if known. */
  clusterId?: string | undefined
  /** The data is deleted instead of renamed. */
  purge?: boolean
  /** The binaries of etcd stay on the hosts, for a later restore. */
  keepsBinaries?: boolean
  /** The secrets of features stay too, as the hosts may have the last copy. */
  keepsSecrets?: boolean
  /** These hosts keep their systemd unit and certificates, for the cluster that a restore creates next. */
  keepsUnitOn?: readonly string[]
  /** The advice for a host that does not answer. */
  ifLost?: (name: string) => string[]
}

/**
 * Returns the provider for removing all members and their files: the part of a run that reads the hosts, checks them,
 * and gives the steps their desired state. Unlike other providers, it accepts an unfinished operation, because after a
 * permanent quorum loss only `down` can end it.
 */
export function downProvider(
  cluster: Cluster,
  { without = new Set(), clusterId, purge = false, ifLost = lostHostAdvice, ...filesToKeep }: Removal = {},
): HostsProvider {
  return {
    ...hostsProvider(cluster, undefined),
    probes: (host, when) => {
      // A restore reuses the last reading of this run, so probe etcd too. That is quick, as the member is stopped.
      const probesEtcd = when === 'during changes' && filesToKeep.keepsUnitOn?.includes(host) === true
      return cluster.nodes
        .filter(({ name }) => name === host)
        .flatMap((node) => [hostProbe(cluster, node), ...(probesEtcd ? [etcdProbe(cluster, node)] : [])])
    },
    check(observed) {
      const unreachable = cluster.nodes.flatMap((node) => {
        const isLost = without.has(node.name)
        const furtherAdvice = [
          ...(isLost
            ? [
                `if it cannot start again, a restore without this host needs: ${suggest`snapshot restore FILE --gone ${node.name}`}`,
              ]
            : ifLost(node.name)),
          `if this host ever starts again, its member accepts writes; to stop it, run there as root: systemctl disable --now ${cluster.service.name}`,
        ]
        const isAway = isLost || mayBeLost(cluster, node.name, observed)
        // `forming` is true only while a cluster is being bootstrapped.
        const problems = unreachableProblems(node, observed, { forming: false, also: isAway ? furtherAdvice : [] })
        return isLost ? problems.map((problem) => ({ ...problem, warning: true as const })) : problems
      })
      const foreign = reachedHosts(observed).flatMap(([host, hostState]) =>
        checkHostIsOurs(cluster, host, hostState, clusterId),
      )
      if (foreign.length > 0) return [...unreachable, ...foreign]
      const unmovable = reachedHosts(observed).flatMap(([host, hostState]) =>
        checkRenamableData(cluster, host, hostState, { purge }),
      )
      return [...unreachable, ...unmovable]
    },
    // `guard` is the quorum check before each change. A cluster that is being removed needs no quorum.
    guard: () => undefined,
    prepare: () => Promise.resolve({ cluster, ...filesToKeep }),
  }
}

function lostHostAdvice(name: string): string[] {
  return [
    `if this host is dead and cannot start again: ${suggest`down --without ${name}`}`,
    `or, if it cannot start again, to restore a snapshot without it: ${suggest`snapshot restore --replace FILE --gone ${name}`}`,
  ]
}
