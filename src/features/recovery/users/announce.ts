import { refusedError, type DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { logsInByCertificate, needsPassword } from '#deployed/login/layout.ts'
import { refuse } from '#engine/refuse.ts'
import type { AuthStore } from '#etcd/snapshot/auth-store.ts'
import {
  changeLines,
  memberForAuth,
  passwordProblems,
  readAuthOn,
  restoredUsers,
  wasRecordedOff,
  withUnreadHashes,
  type RestoredUsers,
} from '#features/auth/api.ts'
import { readDatabasesOn, type DatabaseLocation } from '#observe/data/host-file.ts'
import { unlessFailing } from '#observe/data/read-pages.ts'
import { reachedHosts } from '#observe/state.ts'
import type { Session } from '#session/session.ts'
import { restorationOf, type Restoration } from '../restore/recorded.ts'
import type { Situation } from '../restore/situation.ts'
import { readArchivedDatabases, newestUsers, readUsersIn } from './read.ts'

/**
 * Old data may have users and passwords that were removed since. So a restore replaces the users and roles in the data
 * with those of the present cluster, unless `--allow-old-auth` (`hasOldAuth`) is given. This prints the differences.
 *
 * `location` is the restored data; without it, the newest surviving member's data is restored. Returns what the
 * operation record needs to find the present users after their cluster is shut down.
 */
export async function announceUsers(
  situation: Situation,
  recorded: Restoration,
  location: DatabaseLocation | undefined,
): Promise<Pick<Restoration, 'oldUsers'>> {
  const { session, observed, survivors, clusterId } = situation
  const { cluster, emit } = session
  // What an interrupted restore has recorded. It is needed if the members' databases have been renamed since.
  const recordedEarlier = recorded.oldUsers ?? (recorded.replaced && restorationOf(recorded.replaced).oldUsers)
  const liveDatabases = await readDatabasesOn(session, survivors)
  const databases = liveDatabases.length > 0 ? liveDatabases : (recordedEarlier?.databases ?? [])
  // Ask a member too, because the file of a busy member changes faster than it can be read.
  const member = memberForAuth(cluster, observed)
  const fromMember = member && (await unlessFailing(session, readAuthOn(session, member)))
  if (fromMember?.isOn === false && cluster.auth === undefined) return { oldUsers: { databases, wasOn: false } }
  const fromFiles = recorded.hasOldAuth === true ? undefined : await newestUsers(session, databases)
  // Prefer the database files, which alone have the password hashes, unless they lag behind the member's answer.
  const areFilesStale =
    fromFiles === undefined || fromFiles.isOn !== fromMember?.isOn || fromFiles.revision < (fromMember.revision ?? 0)
  const presentUsers = fromMember !== undefined && areFilesStale ? withUnreadHashes(fromMember) : fromFiles
  const demandsLogin = reachedHosts(observed).some(([, { etcd }]) => etcd?.wantsUser === true)
  const usersInData = location === undefined ? presentUsers : await readUsersIn(session, location)
  // Without present users, fall back on the databases that `down` has renamed.
  const arePresentUsersUnknown =
    presentUsers === undefined && cluster.auth !== undefined && recorded.hasOldAuth !== true
  const archivedDatabases = arePresentUsersUnknown
    ? (recordedEarlier?.ended ?? (await readArchivedDatabases(session, observed)))
    : []
  const archivedUsers = await unlessFailing(session, newestUsers(session, archivedDatabases))
  // Trust the note in `pki/` that authentication was off only if no data contradicts it: etcdctl may have turned it on.
  const isKnownOff =
    arePresentUsersUnknown &&
    usersInData?.isOn === false &&
    archivedUsers?.isOn !== true &&
    (await wasRecordedOff(session))
  // Whether the present cluster has authentication on. Undefined if nothing tells.
  const wasOn = presentUsers?.isOn ?? (demandsLogin || (recordedEarlier?.wasOn ?? (isKnownOff ? false : undefined)))
  const forRecord = {
    oldUsers: { databases, wasOn, ...(archivedDatabases.length > 0 && { ended: archivedDatabases }) },
  }
  if (recorded.hasOldAuth === true) {
    const openNote =
      usersInData?.isOn === false ? '; authentication is off, so every client may read and change all keys' : ''
    emit({
      type: 'warning',
      code: 'old-auth',
      message: `the users, roles and passwords of the data come back${openNote}`,
    })
    return forRecord
  }
  if (wasOn === true && !logsInByCertificate(cluster) && !needsPassword(cluster))
    throw wouldDisableAuthError(
      'authentication is on, but the inventory has no login for root',
      'set auth.root.password',
    )
  if (usersInData === undefined) {
    if (location !== undefined) refuseUnreadableUsers(session, wasOn)
    return forRecord
  }
  const restored = await restoredUsers(
    session,
    { data: usersInData, present: newestKnownUsers(recorded, usersInData, presentUsers), wasOn, ended: archivedUsers },
    clusterId,
  )
  if (arePresentUsersUnknown && !restored.users.isOn)
    emit({
      type: 'warning',
      code: 'auth-off',
      message: 'authentication stays off, as both the data and the last record in pki/ have it off',
      next: [`to turn it on afterwards: ${suggest`auth enable`}`],
    })
  warnOfUsers(session, restored)
  refuse(session, await passwordProblems(restored))
  return forRecord
}

/**
 * Returns the users that count as the present ones. Without `--from`, `recover` takes a backup if the surviving members
 * lag behind it. Their users may lag too, so then the higher auth revision wins.
 */
export function newestKnownUsers(
  { from }: Restoration,
  data: AuthStore,
  present: AuthStore | undefined,
): AuthStore | undefined {
  if (from !== undefined || present === undefined || present.revision === 0) return present
  return data.revision > present.revision ? { ...data, isOn: data.isOn || present.isOn } : present
}

/** Warns of how the final `users` differ from those in the data and from the present ones, but not twice in a run. */
export function warnOfUsers({ emit, answered }: Session, { data, present, users }: RestoredUsers): void {
  const changes = changeLines(data, users)
  if (answered.announcedUsers === changes.join()) return
  answered.announcedUsers = changes.join()
  const source = present === undefined ? 'the inventory, as the last ones are unknown' : 'the present cluster'
  if (changes.length > 0)
    emit({
      type: 'warning',
      code: 'users-differ',
      message: `before any client is served, the data gets the users of ${source}: ${changes.join('; ')}`,
      next: [withOption],
    })
  const edits = present === undefined ? [] : changeLines(present, users)
  if (edits.length > 0)
    emit({ type: 'warning', code: 'users-differ', message: `compared with the present cluster, ${edits.join('; ')}` })
}

export function refuseUnreadableUsers({ cluster }: Session, wasOn: boolean | undefined): void {
  if (wasOn ?? cluster.auth !== undefined)
    throw wouldDisableAuthError('the users in the data cannot be read, so they cannot be replaced', 'use other data')
}

function wouldDisableAuthError(message: string, advice: string): DeployError {
  return refusedError({ code: 'restore-would-open', message, next: [advice, withOption] })
}

const withOption = 'for the users, passwords and authentication of the data instead, add --allow-old-auth'
