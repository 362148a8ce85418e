import { observeHosts } from '../../../observe/hosts.ts'
import { memberList } from '../../../observe/members.ts'
import { reachedHosts } from '../../../observe/state.ts'
import { restorationOf } from '../restore/recorded.ts'
import { restoreFirst, startFirst } from './first-member.ts'
import type { Forming } from './forming.ts'
import { mayHaveServed } from './lost-members.ts'
import { awaitMembers, joinOrder, joinOthers, removeLost } from './other-members.ts'

/**
 * Restores one member, starts it as a cluster of one, and lets the others join. etcd then moves the data itself. Once that member may have
 * served, nothing is restored again.
 */
export async function formThroughFirst(forming: Forming): Promise<void> {
  const { session, running, source } = forming
  const { cluster } = session
  let observed = await observeHosts(session)
  const store = await session.state.openPki()
  if (!mayHaveServed(restorationOf(running.intent.operation), store, observed)) await restoreFirst(forming)
  // No member is added before the first has recorded the cluster on its host.
  const hasStarted = reachedHosts(observed).some(([, { formed }]) => formed !== undefined)
  if (hasStarted) observed = await removeLost(forming, await awaitMembers(forming, observed))
  if (hasStarted && memberList(observed)?.length !== 1) return joinOthers(forming, joinOrder(cluster, observed))
  await startFirst(forming)
  const waiting = cluster.nodes.map(({ name }) => name).filter((name) => name !== source.host)
  await joinOthers(forming, { voters: [source.host], waiting })
}
