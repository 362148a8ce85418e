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
import { databasesOn, type Place } from '#observe/data/host-file.ts'
import { unlessFailing } from '#observe/data/read-pages.ts'
import { reachedHosts } from '#observe/state.ts'
import type { Session } from '#session/session.ts'
import { restorationOf, type Restoration } from '../restore/recorded.ts'
import type { Situation } from '../restore/situation.ts'
import { endedDatabases, newestUsers, usersIn } from './read.ts'

/**
 * Prints how the users of the new cluster will differ from those in its data, which without `place` is that of the
 * newest survivor. Returns what the record needs to find the present users after the end of their cluster.
 */
export async function announceUsers(
  situation: Situation,
  recorded: Restoration,
  place: Place | undefined,
): Promise<Pick<Restoration, 'oldUsers'>> {
  const { session, observed, survivors, clusterId } = situation
  const { cluster, emit } = session
  const earlier = recorded.oldUsers ?? (recorded.replaced && restorationOf(recorded.replaced).oldUsers)
  const inPlace = await databasesOn(session, survivors)
  const databases = inPlace.length > 0 ? inPlace : (earlier?.databases ?? [])
  // The file of a busy member changes faster than it can be read.
  const member = memberForAuth(cluster, observed)
  const served = member && (await unlessFailing(session, readAuthOn(session, member)))
  if (served?.isOn === false && cluster.auth === undefined) return { oldUsers: { databases, wasOn: false } }
  const stored = recorded.hasOldAuth === true ? undefined : await newestUsers(session, databases)
  const isStale = stored === undefined || stored.isOn !== served?.isOn || stored.revision < (served.revision ?? 0)
  const present = served !== undefined && isStale ? withUnreadHashes(served) : stored
  const wantsUser = reachedHosts(observed).some(([, { etcd }]) => etcd?.wantsUser === true)
  const data = place === undefined ? present : await usersIn(session, place)
  const isUnknown = present === undefined && cluster.auth !== undefined && recorded.hasOldAuth !== true
  const left = isUnknown ? (earlier?.ended ?? (await endedDatabases(session, observed))) : []
  const ended = await unlessFailing(session, newestUsers(session, left))
  // Authentication may have been turned on with etcdctl since the record in `pki/`.
  const isOff = isUnknown && data?.isOn === false && ended?.isOn !== true && (await wasRecordedOff(session))
  const wasOn = present?.isOn ?? (wantsUser || (earlier?.wasOn ?? (isOff ? false : undefined)))
  const answer = { oldUsers: { databases, wasOn, ...(left.length > 0 && { ended: left }) } }
  if (recorded.hasOldAuth === true) {
    const open = data?.isOn === false ? '; authentication is off, so every client may read and change all keys' : ''
    emit({ type: 'warning', code: 'old-auth', message: `the users, roles and passwords of the data come back${open}` })
    return answer
  }
  if (wasOn === true && !logsInByCertificate(cluster) && !needsPassword(cluster))
    throw wouldOpen('authentication is on, but the inventory has no login for root', 'set auth.root.password')
  if (data === undefined) {
    if (place !== undefined) refuseUnreadable(session, wasOn)
    return answer
  }
  const restored = await restoredUsers(
    session,
    { data, present: newer(recorded, data, present), wasOn, ended },
    clusterId,
  )
  if (isUnknown && !restored.users.isOn)
    emit({
      type: 'warning',
      code: 'auth-off',
      message: 'authentication stays off, as both the data and the last record in pki/ have it off',
      next: [`to turn it on afterwards: ${suggest`auth enable`}`],
    })
  warnOfUsers(session, restored)
  refuse(session, await passwordProblems(restored))
  return answer
}

/** `recover` prefers a backup to the survivors if they lag behind it, and then so may their users. */
export function newer({ from }: Restoration, data: AuthStore, present: AuthStore | undefined): AuthStore | undefined {
  if (from !== undefined || present === undefined || present.revision === 0) return present
  return data.revision > present.revision ? { ...data, isOn: data.isOn || present.isOn } : present
}

/** Prints nothing that this run has printed already. */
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

export function refuseUnreadable({ cluster }: Session, wasOn: boolean | undefined): void {
  if (wasOn ?? cluster.auth !== undefined)
    throw wouldOpen('the users in the data cannot be read, so they cannot be replaced', 'use other data')
}

function wouldOpen(message: string, way: string): DeployError {
  return refusedError({ code: 'restore-would-open', message, next: [way, withOption] })
}

const withOption = 'for the users, passwords and authentication of the data instead, add --allow-old-auth'
