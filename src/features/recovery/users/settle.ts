import { isDeepStrictEqual } from 'node:util'

import { DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Problem } from '#engine/problem.ts'
import { authPatch, readAuthStore, type AuthStore } from '#etcd/snapshot/auth-store.ts'
import type { DatabasePatch } from '#etcd/snapshot/bbolt-patch.ts'
import {
  changeLines,
  keepPasswords,
  memberForAuth,
  noteRestoredAuth,
  passwordProblems,
  readAuthOn,
  restoredUsers,
  wasRecordedOff,
  type RestoredUsers,
} from '#features/auth/api.ts'
import { databasesOn, readPages, type Place } from '#observe/data/host-file.ts'
import { unlessFailing } from '#observe/data/read-pages.ts'
import type { ObservedState } from '#observe/state.ts'
import type { Session } from '#session/session.ts'
import { namesOf } from '../restore/members.ts'
import type { Restoration } from '../restore/recorded.ts'
import { newer, refuseUnreadable, warnOfUsers } from './announce.ts'
import { newestUsers, usersIn } from './read.ts'

/** The users of the new cluster, and those of the old one from which they follow. */
export type DecidedUsers = RestoredUsers & { last: AuthStore | undefined }

/** Decides while the old cluster may still serve. Returns undefined if its users cannot be read before its end. */
export async function decideUsersAhead(
  session: Session,
  recorded: Restoration,
  source: () => Promise<Place>,
): Promise<DecidedUsers | undefined> {
  if (keepsUsers(session, recorded)) return undefined
  const last = await unlessFailing(session, newestUsers(session, recorded.oldUsers?.databases ?? []))
  return last && decide(session, recorded, await usersIn(session, await source()), last)
}

/**
 * Decides after the end of the old cluster, and stores the passwords. Returns `ahead` if no user has changed since, and
 * undefined if the data keeps its users.
 */
export async function settleUsers(
  session: Session,
  recorded: Restoration,
  source: () => Promise<Place>,
  ahead: DecidedUsers | undefined,
): Promise<DecidedUsers | undefined> {
  // The data may have authentication on, and the next restore must not leave it off.
  if (recorded.hasOldAuth === true && (await wasRecordedOff(session))) await noteRestoredAuth(session, true)
  if (keepsUsers(session, recorded)) return undefined
  const last = await newestUsers(session, recorded.oldUsers?.databases ?? [])
  const decided =
    ahead !== undefined && isDeepStrictEqual(last, ahead.last)
      ? ahead
      : await decide(session, recorded, ahead?.data ?? (await usersIn(session, await source())), last)
  if (decided === undefined) return undefined
  warnOfUsers(session, decided)
  await keepPasswords(session, decided)
  return decided
}

/** For a snapshot that every member gets. `decided` is absent if an earlier run has decided the users. */
export async function usersForAll(
  session: Session,
  recorded: Restoration,
  snapshot: Place,
  ahead: DecidedUsers | undefined,
): Promise<{ decided?: DecidedUsers | undefined; users?: AuthStore | undefined }> {
  const names = namesOf(session.cluster.nodes)
  const placed = await databasesOn(session, names)
  if (recorded.rescued !== undefined || placed.length === names.length) return {}
  if (placed.length === 0) {
    const decided = await settleUsers(session, recorded, () => Promise.resolve(snapshot), ahead)
    return { decided, users: decided?.users }
  }
  // etcd does not notice if its members start with different users, and this run may have other passwords at hand.
  const [data, users] = await Promise.all([usersIn(session, snapshot), newestUsers(session, placed)])
  if (data === undefined || users !== undefined) return { users: data && users }
  throw new DeployError({
    host: placed.map(({ host }) => host).join(', '),
    message: 'the users in the restored data could not be read, but the other members need the same',
    next: 'stop the clients that write, then run the same command again',
  })
}

/** Returns undefined if the database has these users already. */
export function usersPatch(session: Session, place: Place, users: AuthStore): Promise<DatabasePatch | undefined> {
  return readPages(session, place, (read, sizeBytes) =>
    changeLines(readAuthStore(read, sizeBytes), users).length === 0 ? undefined : authPatch(read, sizeBytes, users),
  )
}

/** What is left to do once the cluster serves. Without `restored`, reads what an earlier run has decided. */
export async function userProblems(
  session: Session,
  recorded: Restoration,
  restored: RestoredUsers | undefined,
  observed: ObservedState,
): Promise<Problem[]> {
  const { cluster } = session
  const mustBeOn = restored?.users.isOn ?? recorded.oldUsers?.wasOn ?? cluster.auth !== undefined
  if (recorded.hasOldAuth === true) return []
  if (!mustBeOn) return restored === undefined ? [] : lostPasswords(restored)
  const member = memberForAuth(cluster, observed)
  const found = member && (await unlessFailing(session, readAuthOn(session, member)))
  if (found?.isOn === false)
    return warning('auth-off', 'authentication is off in the restored cluster', `turn it on: ${suggest`auth enable`}`)
  if (found !== undefined && cluster.auth === undefined) return []
  const decided = found && (restored ?? (await unlessFailing(session, decidedEarlier(session, recorded))))
  if (decided !== undefined) return passwordProblems(decided)
  return warning('auth-not-read', 'the restored users were not checked', `check them: ${suggest`up`}`)
}

/** Without authentication no client is locked out yet, but `auth enable` cannot bring these passwords back. */
async function lostPasswords(restored: RestoredUsers): Promise<Problem[]> {
  const { passwords, data, users } = restored
  const lost = [...passwords].filter(([name]) => data.users.get(name)?.hash && users.users.get(name)?.hash === '')
  return passwordProblems({ ...restored, passwords: new Map(lost) })
}

function keepsUsers({ cluster }: Session, { hasOldAuth, oldUsers }: Restoration): boolean {
  return hasOldAuth === true || (oldUsers?.wasOn === false && cluster.auth === undefined)
}

async function decide(
  session: Session,
  recorded: Restoration,
  data: AuthStore | undefined,
  last: AuthStore | undefined,
): Promise<DecidedUsers | undefined> {
  const { ended: left = [], wasOn } = recorded.oldUsers ?? {}
  if (data === undefined) {
    refuseUnreadable(session, wasOn)
    return undefined
  }
  // The host with the newest database may have died since the question.
  const present = wasOn === true && last?.isOn === false ? undefined : newer(recorded, data, last)
  const ended = await unlessFailing(session, newestUsers(session, left))
  return { ...(await restoredUsers(session, { data, present, wasOn, ended }, recorded.clusterId)), last }
}

async function decidedEarlier(session: Session, recorded: Restoration): Promise<RestoredUsers | undefined> {
  const users = await newestUsers(session, await databasesOn(session, namesOf(session.cluster.nodes)))
  if (users === undefined) return undefined
  const { onHost, source, oldUsers } = recorded
  const local = source?.file === undefined ? undefined : await usersIn(session, { file: source.file })
  const data = local ?? (await newestUsers(session, onHost ? [onHost] : [])) ?? users
  const present = await newestUsers(session, oldUsers?.databases ?? [])
  return { ...(await restoredUsers(session, { data: users, present: users, wasOn: true }, undefined)), data, present }
}

function warning(code: string, message: string, next: string): Problem[] {
  return [{ error: new DeployError({ code, message, next }), warning: true }]
}
