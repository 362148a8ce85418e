import { readStoredLists, withStoredLists, type StoredLists } from '#observe/data/stored-member-list.ts'
import { withOnePartition } from '#observe/partitions.ts'
import { reached } from '#observe/state.ts'
import { checkLostFiles } from '#preflight/data/lost-files.ts'
import { checkOneCluster } from '#preflight/members/one-cluster.ts'
import type { Session } from '#session/session.ts'
import type { ClusterProvider } from '#session/stages/etcd-provider.ts'
import { hostsProvider } from '#session/stages/hosts-provider.ts'

/**
 * The provider for a playbook with `about: 'hosts'`. A change with `takesDown` usually starts its member again, so the
 * member's data is checked before it, as in a playbook about etcd.
 */
export async function providerOfHosts({ cluster, state }: Session): Promise<ClusterProvider> {
  const hosts = hostsProvider(cluster, await state.record.read())
  // The public API promises every step a complete desired state. This one has no members, so that no step can bootstrap
  // a cluster from it.
  const desired = { cluster, formation: { kind: 'bootstrap', token: '' } as const, members: new Map() }
  let lists: StoredLists = new Map()
  return {
    ...hosts,
    prepare: () => Promise.resolve(desired),
    readMore: async (readings, context) => {
      lists = await readStoredLists({ ...context, cluster }, hosts.observedFrom(readings))
    },
    observedFrom: (readings) => withOnePartition(withStoredLists(hosts.observedFrom(readings), lists)),
    guard: (change, wanted, observed) => {
      const { takesDown = '' } = change
      const isStopped = reached(observed, takesDown)?.process === undefined
      const [problem] = [
        ...checkLostFiles(cluster, observed, new Set([takesDown])),
        ...(isStopped ? checkOneCluster(cluster, observed, (host) => host === takesDown) : []),
      ]
      return problem ?? hosts.guard(change, wanted, observed)
    },
  }
}
