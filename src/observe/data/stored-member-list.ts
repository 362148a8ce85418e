import type { MemberEntry } from '#etcd/etcdctl-output.ts'
import { keepsMembersAsAdded } from '#etcd/releases/changes.ts'
import type { StoredMembers } from '#etcd/snapshot/stored-members.ts'
import type { Connection } from '#host/host.ts'
import type { NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import type { ObserveContext } from '../hosts.ts'
import { isHealthy } from '../members.ts'
import { reachedHosts, withHost, type ObservedState, type ReachedHost, type StoredList } from '../state.ts'
import { hasCompleteData } from './member-data.ts'
import { databaseFile } from './stored-database.ts'

type Context = Pick<ObserveContext, 'cluster' | 'connections' | 'signal'>
/** The member list in each host's database, or undefined if it could not be read. */
export type StoredLists = ReadonlyMap<NodeName, StoredList | undefined>

/** Returns the member list of the newest database that can be read. */
export async function storedMemberList(context: Context, observed: ObservedState): Promise<MemberEntry[]> {
  // Skip hosts that are `apart`: their data belongs to a cluster that has split off.
  const hosts = hostsWithData(context, observed).filter(([, hostState]) => hostState.apart === undefined)
  const lists = await Promise.all(
    hosts.map(async ([host, hostState]) => (await readMembers(context, host, hostState)) ?? []),
  )
  return lists.flat().toSorted((a, b) => Number(b.index - a.index))[0]?.members ?? []
}

/**
 * Reads the member lists in the data of stopped members, which show whether these may start. If no member serves, it
 * also reads those of the running ones, which do not report a list then.
 */
export async function readStoredLists(context: Context, observed: ObservedState): Promise<StoredLists> {
  // Only hosts with the marker of a bootstrapped cluster (`formed`) count.
  const all = hostsWithData(context, observed).filter(([, hostState]) => hostState.formed !== undefined)
  const stopped = all.filter(([, hostState]) => isIdle(hostState))
  // A single member has no other list to conflict with.
  if (stopped.length === 0 || all.length === 1) return new Map()
  const lists = (all.some(([, hostState]) => isHealthy(hostState)) ? stopped : all).map(async ([host, hostState]) => {
    const stored = await readMembers(context, host, hostState)
    return [host, stored && listOf(stored, context.cluster.version)] as const
  })
  return new Map(await Promise.all(lists))
}

export function withStoredLists(observed: ObservedState, lists: StoredLists): ObservedState {
  return [...lists].reduce((state, [host, storedList]) => withHost(state, host, () => ({ storedList })), observed)
}

/**
 * Whether no member runs on the host: neither in our unit (`process`), nor as another etcd that has a data directory
 * open (`others`), as one does that another tool has set up.
 */
function isIdle({ process, others }: ReachedHost): boolean {
  return process === undefined && others.every(({ folders }) => folders.length === 0)
}

function hostsWithData({ cluster }: Context, observed: ObservedState): [NodeName, ReachedHost][] {
  return reachedHosts(observed).filter(([host, hostState]) => hasCompleteData(clusterOn(cluster, host), hostState))
}

/**
 * Keeps the IDs of the voters and of the removed members. The databases of older releases can list a current member as
 * removed too, so an ID in both lists counts as current.
 */
function listOf({ members, removed }: StoredMembers, version: string): StoredList {
  return {
    voters: members.filter(({ isLearner }) => !isLearner || keepsMembersAsAdded(version)).map(({ id }) => id),
    removed: removed.filter((id) => members.every((member) => member.id !== id)),
  }
}

/**
 * Each reading takes several round trips, and a run reads the hosts again before each group of changes. The `stamp`
 * changes with the database file.
 */
const cache = new WeakMap<Connection, { stamp: string; stored: StoredMembers | undefined }>()

async function readMembers(
  context: Context,
  host: NodeName,
  hostState: ReachedHost,
): Promise<StoredMembers | undefined> {
  const connection = context.connections.get(host)
  if (connection === undefined) return undefined
  const path = databaseFile(clusterOn(context.cluster, host))
  const stamp = JSON.stringify([path, hostState.files.get(path), hostState.logIds])
  const cached = cache.get(connection)
  if (cached?.stamp === stamp) return cached.stored
  // Loaded on demand, as `up` and `status` rarely need to read a database.
  const [{ readOnHost, unlessFailing }, { storedMembers }] = await Promise.all([
    import('./read-pages.ts'),
    import('#etcd/snapshot/stored-members.ts'),
  ])
  // A hanging disk may be the reason why the member has stopped.
  const file = { host, path, sizeBytes: Infinity, timeoutMs: 15_000 }
  const stored = await unlessFailing(context, readOnHost(context, file, storedMembers))
  cache.set(connection, { stamp, stored })
  return stored
}
