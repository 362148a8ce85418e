import { isDeepStrictEqual } from 'node:util'

import { refusedError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Probe } from '#engine/playbook.ts'
import type { HostCluster } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { hasMemberData } from '#observe/data/member-data.ts'
import { isHealthy } from '#observe/members.ts'
import { readHost } from '#observe/parse/host.ts'
import { etcdProbe, hostProbe } from '#observe/probe/host.ts'
import { reached, type ReachedHost } from '#observe/state.ts'
import { withLocks } from '#session/with-locks.ts'
import type { Situation } from './situation.ts'

/**
 * No lock is held while a question is open, so another controller may have restored the cluster, or added a member. This
 * takes the locks, which the command then keeps, and refuses if the user's answer was about another state.
 */
export async function lockUnchangedHosts({ session, observed, observation }: Situation): Promise<void> {
  const { cluster } = session
  // Only a member that serves is asked for its member list, as any other would wait for a leader.
  const probes = (host: string): Probe[] =>
    cluster.nodes
      .filter(({ name }) => name === host)
      .flatMap((node) => [
        hostProbe(cluster, node),
        ...(isHealthy(reached(observed, host)) ? [etcdProbe(cluster, node)] : []),
      ])
  const readings = await withLocks(session, (_, underLock) => Promise.resolve(underLock), probes)
  const changedHosts = [...readings].flatMap(([host, reading]) => {
    const before = reached(observed, host)
    const current = readHost(cluster, reading)
    if (current.kind === 'unreachable') throw current.error
    return before && isSameHost(clusterOn(cluster, host), before, current) ? [] : [host]
  })
  // A run that was interrupted in another terminal may have its record only on the controller.
  const localRecord = await session.state.record.read()
  const hasOtherRecord = localRecord !== undefined && localRecord.since !== observation.unfinished?.since
  if (changedHosts.length > 0 || hasOtherRecord)
    throw refusedError({
      code: 'cluster-changed',
      host: changedHosts.join(', ') || undefined,
      message: 'the cluster has changed since this run has read it, as when another run restores it too',
      tried: 'compare the cluster ID, the members, the data and the operation record with those before the question',
      next: [
        `to see the present state: ${suggest`status`}`,
        'if the restore is still needed, run the same command again',
      ],
    })
}

function isSameHost(cluster: HostCluster, before: ReachedHost, current: ReachedHost): boolean {
  const factsOf = (hostState: ReachedHost): unknown[] => [
    hostState.formed?.clusterId,
    hasMemberData(cluster, hostState),
    hostState.operation,
  ]
  const knownIds = new Set(before.etcd?.members?.map(({ id }) => id))
  const hasNewMember = knownIds.size > 0 && current.etcd?.members?.some(({ id }) => !knownIds.has(id)) === true
  return isDeepStrictEqual(factsOf(before), factsOf(current)) && !hasNewMember
}
