import { quorumOf } from '#etcd/quorum.ts'
import { readAuthStore, type AuthStore } from '#etcd/snapshot/auth-store.ts'
import { BrokenDatabase } from '#etcd/snapshot/bbolt-bytes.ts'
import { clockToleranceMs } from '#features/past/api.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { archivedDataOf } from '#observe/data/archived-data.ts'
import { findFile, readPages, type HostFile, type Place } from '#observe/data/host-file.ts'
import { unlessFailing } from '#observe/data/read-pages.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import type { Session } from '#session/session.ts'

/** Returns undefined if the database is damaged, or if its member has overwritten the pages meanwhile. */
export function usersIn(session: Session, place: Place): Promise<AuthStore | undefined> {
  const reading = readPages(session, place, readAuthStore)
  if (!('host' in place)) return unlessFailing(session, reading)
  // After a failure of the connection, the next run can read the users. They must not count as unknown.
  return reading.catch((error: unknown) => {
    if (!(error instanceof BrokenDatabase)) throw error
    return undefined
  })
}

/** The databases that `down` has renamed at the end of the last cluster. Empty unless most hosts have one. */
export async function endedDatabases(session: Session, observed: ObservedState): Promise<HostFile[]> {
  const { cluster, state } = session
  const records = (await state.openPki())?.records
  const last = records?.formed === undefined ? records?.closed.at(-1) : undefined
  if (last === undefined) return []
  // The name of a directory has whole seconds.
  const earliestMs = Math.max(Date.parse(last.formedAt) - 1000, Date.parse(last.closedAt) - clockToleranceMs)
  const found = reachedHosts(observed).flatMap(([host, on]) => {
    const [folder = ''] = archivedDataOf(clusterOn(cluster, host), on)
    const time = folder.slice(folder.lastIndexOf('.') + 1).replace(/T(\d\d)(\d\d)/, 'T$1:$2:')
    return Date.parse(time) >= earliestMs ? [findFile(session, { host, path: `${folder}/snap/db` })] : []
  })
  const files = await Promise.all(found.map((file) => unlessFailing(session, file)))
  const databases = files.filter((file) => file !== undefined)
  return databases.length >= quorumOf(cluster.nodes.length) ? databases : []
}

/** The newest users in the databases of one cluster, which may have been renamed. */
export async function newestUsers(session: Session, databases: readonly HostFile[]): Promise<AuthStore | undefined> {
  const all = databases
    .filter(({ host }) => session.connections.has(host))
    .map(async (database) => {
      const file = await findFile(session, database)
      return file && usersIn(session, file)
    })
  // One host that fails does not hold up a restore if another one answers.
  const read = await Promise.all(all.map((each) => unlessFailing(session, each)))
  return (read.some((users) => users !== undefined) ? read : await Promise.all(all))
    .filter((users) => users !== undefined)
    .toSorted((a, b) => b.revision - a.revision || Number(b.isOn) - Number(a.isOn))[0]
}
