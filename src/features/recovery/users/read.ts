import { quorumOf } from '#etcd/quorum.ts'
import { readAuthStore, type AuthStore } from '#etcd/snapshot/auth-store.ts'
import { BrokenDatabase } from '#etcd/snapshot/bbolt-bytes.ts'
import { clockToleranceMs } from '#features/past/api.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { archivedDataOf } from '#observe/data/archived-data.ts'
import { findAppliedCopy, findFile, readPages, type HostFile, type DatabaseLocation } from '#observe/data/host-file.ts'
import { unlessFailing } from '#observe/data/read-pages.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import type { Session } from '#session/session.ts'

/**
 * Reads etcd's users and roles from a database file. Returns undefined if it is damaged, or if its member has
 * overwritten the pages meanwhile.
 */
export function readUsersIn(session: Session, location: DatabaseLocation): Promise<AuthStore | undefined> {
  const reading = readPages(session, location, readAuthStore)
  if (!('host' in location)) return unlessFailing(session, reading)
  // For a file on a host, a failed connection is an error: the next run can read the users, so they must not count as
  // unknown.
  return reading.catch((error: unknown) => {
    if (!(error instanceof BrokenDatabase)) throw error
    return undefined
  })
}

/** The databases that `down` has renamed at the end of the last cluster. Empty unless most hosts have one. */
export async function readArchivedDatabases(session: Session, observed: ObservedState): Promise<HostFile[]> {
  const { cluster, state } = session
  const records = (await state.openPki())?.records
  // The cluster that was shut down last, unless a new one has been bootstrapped since.
  const last = records?.formed === undefined ? records?.closed.at(-1) : undefined
  if (last === undefined) return []
  // A renamed directory belongs to that cluster if the time in its name, in whole seconds, is not before its shutdown.
  const earliestMs = Math.max(Date.parse(last.formedAt) - 1000, Date.parse(last.closedAt) - clockToleranceMs)
  const lookups = reachedHosts(observed).flatMap(([host, hostState]) => {
    const [folder = ''] = archivedDataOf(clusterOn(cluster, host), hostState)
    const time = folder.slice(folder.lastIndexOf('.') + 1).replace(/T(\d\d)(\d\d)/, 'T$1:$2:')
    return Date.parse(time) >= earliestMs ? [findFile(session, { host, path: `${folder}/snap/db` })] : []
  })
  const files = await Promise.all(lookups.map((file) => unlessFailing(session, file)))
  const databases = files.filter((file) => file !== undefined)
  return databases.length >= quorumOf(cluster.nodes.length) ? databases : []
}

/** The newest users in the databases of one cluster, which may have been renamed. */
export async function newestUsers(session: Session, databases: readonly HostFile[]): Promise<AuthStore | undefined> {
  const all = databases
    .filter(({ host }) => session.connections.has(host))
    .map(async (database) => {
      // After a crash, the last changes may be only in the log, which was applied to a copy.
      const files = await Promise.all([findFile(session, database), findAppliedCopy(session, database)])
      const [users, withLog] = await Promise.all(files.map(async (file) => file && readUsersIn(session, file)))
      return withLog !== undefined && withLog.revision >= (users?.revision ?? 0) ? withLog : users
    })
  // A host that fails is ignored if another one answers. Otherwise the second `await` throws its error.
  const read = await Promise.all(all.map((each) => unlessFailing(session, each)))
  return (read.some((users) => users !== undefined) ? read : await Promise.all(all))
    .filter((users) => users !== undefined)
    .toSorted((a, b) => b.revision - a.revision || Number(b.isOn) - Number(a.isOn))[0]
}
