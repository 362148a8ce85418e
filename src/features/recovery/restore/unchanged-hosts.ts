import { refusedError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { hasMemberData } from '#observe/data/member-data.ts'
import { readHost } from '#observe/parse/host.ts'
import { hostProbe } from '#observe/probe/host.ts'
import { reached } from '#observe/state.ts'
import type { ReachedHost } from '#observe/state.ts'
import { withLocks } from '#session/with-locks.ts'
import type { Situation } from './situation.ts'

/**
 * No lock is held while a question is open, so another controller may have restored the cluster, or begun to. This
 * takes the locks, which the command then keeps, and refuses if the user's answer was about another state.
 */
export async function lockUnchangedHosts({ session, observed }: Situation): Promise<void> {
  const { cluster } = session
  const probes = (host: string) =>
    cluster.nodes.filter(({ name }) => name === host).map((node) => hostProbe(cluster, node))
  const readings = await withLocks(session, (_, underLock) => Promise.resolve(underLock), probes)
  const changedHosts = [...readings].flatMap(([host, reading]) => {
    const before = reached(observed, host)
    const current = readHost(cluster, reading)
    if (current.kind === 'unreachable') throw current.error
    return before && summaryOf(cluster, host, before) === summaryOf(cluster, host, current) ? [] : [host]
  })
  if (changedHosts.length > 0)
    throw refusedError({
      code: 'cluster-changed',
      host: changedHosts.join(', '),
      message: 'the cluster has changed since this run has read it, as when another run restores it too',
      tried: 'compare the cluster ID, the data and the operation record with those before the question',
      next: [
        `to see the present state: ${suggest`status`}`,
        'if the restore is still needed, run the same command again',
      ],
    })
}

function summaryOf(cluster: Cluster, host: NodeName, hostState: ReachedHost): string {
  const { formed, operation } = hostState
  return JSON.stringify([formed?.clusterId, hasMemberData(clusterOn(cluster, host), hostState), operation])
}
