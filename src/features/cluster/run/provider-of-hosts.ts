import { readStoredLists, withStoredLists, type StoredLists } from '#observe/data/stored-member-list.ts'
import { withOneSide } from '#observe/sides.ts'
import { reached } from '#observe/state.ts'
import { checkDeletedData } from '#preflight/data/deleted.ts'
import { checkOneCluster } from '#preflight/members/sides.ts'
import type { Session } from '#session/session.ts'
import type { ClusterProvider } from '#session/stages/etcd-provider.ts'
import { hostsProvider } from '#session/stages/hosts-provider.ts'

/**
 * The provider for a playbook with `about: 'hosts'`. A change with `takesDown` usually starts its member again, so it
 * gets the checks of the member's data that a provider for etcd makes when it prepares.
 */
export async function providerOfHosts({ cluster, state }: Session): Promise<ClusterProvider> {
  const hosts = hostsProvider(cluster, await state.record.read())
  // The public API gives every step a whole desired state. Without members, no step can bootstrap a cluster from it.
  const desired = { cluster, formation: { kind: 'bootstrap', token: '' } as const, members: new Map() }
  let lists: StoredLists = new Map()
  return {
    ...hosts,
    prepare: () => Promise.resolve(desired),
    readMore: async (readings, context) => {
      lists = await readStoredLists({ ...context, cluster }, hosts.observedFrom(readings))
    },
    observedFrom: (readings) => withOneSide(withStoredLists(hosts.observedFrom(readings), lists)),
    guard: (change, wanted, observed) => {
      const { takesDown = '' } = change
      const isStopped = reached(observed, takesDown)?.process === undefined
      const [problem] = [
        ...checkDeletedData(cluster, observed, new Set([takesDown])),
        ...(isStopped ? checkOneCluster(cluster, observed, (host) => host === takesDown) : []),
      ]
      return problem ?? hosts.guard(change, wanted, observed)
    },
  }
}
