import type { RestoredUsers } from '#features/auth/api.ts'
import { observeHosts } from '#observe/hosts.ts'
import { memberList } from '#observe/members.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { restorationOf } from '../restore/recorded.ts'
import { restoreFirst, startFirst } from './first-member.ts'
import type { Forming } from './forming.ts'
import { mayHaveServed } from './lost-members.ts'
import { awaitMembers, joinOrder, joinOthers, removeLost } from './other-members.ts'

/**
 * Restores one member, starts it as a cluster of one, and lets the others join. etcd then moves the data itself. Once
 * that member may have served, nothing is restored again. Returns the users if this run has decided them.
 * `known` is the state of the hosts, if this run has just read it.
 */
export async function formThroughFirst(
  forming: Forming,
  known: ObservedState | undefined,
): Promise<RestoredUsers | undefined> {
  const { session, running } = forming
  const observed = known ?? (await observeHosts(session))
  const store = await session.state.openPki()
  const isRestored = mayHaveServed(restorationOf(running.locatedRecord.operation), store, observed)
  const users = isRestored ? undefined : await restoreFirst(forming)
  await startAll(forming, observed)
  return users
}

async function startAll(forming: Forming, before: ObservedState): Promise<void> {
  const { session, source } = forming
  const { cluster } = session
  // No member is added before the first has recorded the cluster on its host.
  const hasStarted = reachedHosts(before).some(([, { formed }]) => formed !== undefined)
  const observed = hasStarted ? await removeLost(forming, await awaitMembers(forming, before)) : before
  if (hasStarted && memberList(observed)?.length !== 1) return joinOthers(forming, joinOrder(cluster, observed))
  await startFirst(forming)
  const waiting = cluster.nodes.map(({ name }) => name).filter((name) => name !== source.host)
  await joinOthers(forming, { voters: [source.host], waiting })
}
