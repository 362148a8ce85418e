// A snapshot may have outdated users and passwords. So a restore writes other ones into its data: those of the old
// cluster that it replaces, or else those of the inventory. `recorded` is the record of that restore.
import { isDeepStrictEqual } from 'node:util'

import { DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Problem } from '#engine/problem.ts'
import { authPatch, readAuthStore, type AuthStore } from '#etcd/snapshot/auth-store.ts'
import type { DatabasePatch } from '#etcd/snapshot/bbolt-patch.ts'
import {
  changeLines,
  storeRestoredPasswords,
  memberForAuth,
  noteRestoredAuth,
  passwordProblems,
  readAuthOn,
  restoredUsers,
  wasRecordedOff,
  type RestoredUsers,
} from '#features/auth/api.ts'
import { readDatabasesOn, readPages, type DatabaseLocation } from '#observe/data/host-file.ts'
import { unlessFailing } from '#observe/data/read-pages.ts'
import type { ObservedState } from '#observe/state.ts'
import type { Session } from '#session/session.ts'
import { namesOf } from '../restore/members.ts'
import type { Restoration } from '../restore/recorded.ts'
import { newestKnownUsers, refuseUnreadableUsers, warnOfUsers } from './announce.ts'
import { newestUsers, readUsersIn } from './read.ts'

/**
 * The users and roles that a restore writes into the new cluster. `last` has those of the old cluster, from which they
 * were derived.
 */
export type DecidedUsers = RestoredUsers & { last: AuthStore | undefined }

/**
 * Decides the users while the old cluster may still serve. Returns undefined if the restored data keeps its own users,
 * or if the old cluster's cannot be read before its shutdown.
 */
export async function decideUsersAhead(
  session: Session,
  recorded: Restoration,
  source: () => Promise<DatabaseLocation>,
): Promise<DecidedUsers | undefined> {
  if (keepsUsers(session, recorded)) return undefined
  const oldClusterUsers = await unlessFailing(session, newestUsers(session, recorded.oldUsers?.databases ?? []))
  return oldClusterUsers && decide(session, recorded, await readUsersIn(session, await source()), oldClusterUsers)
}

/**
 * Makes the final decision, after the shutdown of the old cluster, and stores the passwords. Returns `earlierDecision`
 * if no user has changed since, and undefined if the restored data keeps its own users.
 */
export async function settleUsers(
  session: Session,
  recorded: Restoration,
  source: () => Promise<DatabaseLocation>,
  earlierDecision: DecidedUsers | undefined,
): Promise<DecidedUsers | undefined> {
  // With `--allow-old-auth`, the data may turn authentication on. So `pki/` must no longer say that it is off, or the
  // next restore could leave it off.
  if (recorded.hasOldAuth === true && (await wasRecordedOff(session))) await noteRestoredAuth(session, true)
  if (keepsUsers(session, recorded)) return undefined
  const oldClusterUsers = await newestUsers(session, recorded.oldUsers?.databases ?? [])
  const decided =
    earlierDecision !== undefined && isDeepStrictEqual(oldClusterUsers, earlierDecision.last)
      ? earlierDecision
      : await decide(
          session,
          recorded,
          earlierDecision?.data ?? (await readUsersIn(session, await source())),
          oldClusterUsers,
        )
  if (decided === undefined) return undefined
  warnOfUsers(session, decided)
  await storeRestoredPasswords(session, decided)
  return decided
}

/**
 * Returns the `users` to write into a snapshot that every member gets. `decided` is absent if an earlier run has
 * decided them. Nothing is written if all members are restored already, or if the data is `rescued` from an interrupted
 * attempt at the new cluster.
 */
export async function usersForAll(
  session: Session,
  recorded: Restoration,
  snapshot: DatabaseLocation,
  earlierDecision: DecidedUsers | undefined,
): Promise<{ decided?: DecidedUsers | undefined; users?: AuthStore | undefined }> {
  const names = namesOf(session.cluster.nodes)
  const restoredDatabases = await readDatabasesOn(session, names)
  if (recorded.rescued !== undefined || restoredDatabases.length === names.length) return {}
  if (restoredDatabases.length === 0) {
    const decided = await settleUsers(session, recorded, () => Promise.resolve(snapshot), earlierDecision)
    return { decided, users: decided?.users }
  }
  // An interrupted run has restored some members, so copy the users from them. Deciding again could give other
  // passwords, and etcd does not notice if its members start with different users.
  const [snapshotUsers, usersOnMembers] = await Promise.all([
    readUsersIn(session, snapshot),
    newestUsers(session, restoredDatabases),
  ])
  if (snapshotUsers === undefined || usersOnMembers !== undefined) return { users: snapshotUsers && usersOnMembers }
  throw new DeployError({
    host: restoredDatabases.map(({ host }) => host).join(', '),
    message: 'the users in the restored data could not be read, but the other members need the same',
    next: 'stop the clients that write, then run the same command again',
  })
}

/** Returns undefined if the database has these users already. */
export function usersPatch(
  session: Session,
  location: DatabaseLocation,
  users: AuthStore,
): Promise<DatabasePatch | undefined> {
  return readPages(session, location, (read, sizeBytes) =>
    changeLines(readAuthStore(read, sizeBytes), users).length === 0 ? undefined : authPatch(read, sizeBytes, users),
  )
}

/**
 * Checks the authentication and the passwords once the new cluster serves. Without `restored`, reads what an earlier
 * run has decided.
 */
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
  const servedAuth = member && (await unlessFailing(session, readAuthOn(session, member)))
  if (servedAuth?.isOn === false)
    return warning('auth-off', 'authentication is off in the restored cluster', `turn it on: ${suggest`auth enable`}`)
  if (servedAuth !== undefined && cluster.auth === undefined) return []
  const decided = servedAuth && (restored ?? (await unlessFailing(session, decidedEarlier(session, recorded))))
  if (decided !== undefined) return passwordProblems(decided)
  return warning('auth-not-read', 'the restored users were not checked', `check them: ${suggest`up`}`)
}

/**
 * Reports the users who had a password in the data, and have none now (an empty hash). Without authentication no client
 * is locked out yet, but `auth enable` cannot bring these passwords back.
 */
async function lostPasswords(restored: RestoredUsers): Promise<Problem[]> {
  const { passwords, data, users } = restored
  const lost = [...passwords].filter(([name]) => data.users.get(name)?.hash && users.users.get(name)?.hash === '')
  return passwordProblems({ ...restored, passwords: new Map(lost) })
}

/**
 * The data keeps its users with `--allow-old-auth`, or if neither the old cluster nor the inventory has authentication.
 */
function keepsUsers({ cluster }: Session, { hasOldAuth, oldUsers }: Restoration): boolean {
  return hasOldAuth === true || (oldUsers?.wasOn === false && cluster.auth === undefined)
}

async function decide(
  session: Session,
  recorded: Restoration,
  usersInData: AuthStore | undefined,
  oldClusterUsers: AuthStore | undefined,
): Promise<DecidedUsers | undefined> {
  const { ended: archivedDatabases = [], wasOn } = recorded.oldUsers ?? {}
  if (usersInData === undefined) {
    refuseUnreadableUsers(session, wasOn)
    return undefined
  }
  // Ignore the old cluster's users if they have authentication off, although it was on. They then come from an outdated
  // database: the host with the newest one may have died since the restore began.
  const newestOldUsers =
    wasOn === true && oldClusterUsers?.isOn === false
      ? undefined
      : newestKnownUsers(recorded, usersInData, oldClusterUsers)
  const archivedUsers = await unlessFailing(session, newestUsers(session, archivedDatabases))
  return {
    ...(await restoredUsers(
      session,
      { data: usersInData, present: newestOldUsers, wasOn, ended: archivedUsers },
      recorded.clusterId,
    )),
    last: oldClusterUsers,
  }
}

/** Reconstructs the decision of an interrupted run from the users in the new cluster's databases. */
async function decidedEarlier(session: Session, recorded: Restoration): Promise<RestoredUsers | undefined> {
  const newClusterUsers = await newestUsers(session, await readDatabasesOn(session, namesOf(session.cluster.nodes)))
  if (newClusterUsers === undefined) return undefined
  const { onHost, source, oldUsers } = recorded
  const usersInLocalFile = source?.file === undefined ? undefined : await readUsersIn(session, { file: source.file })
  const usersInData = usersInLocalFile ?? (await newestUsers(session, onHost ? [onHost] : [])) ?? newClusterUsers
  const oldClusterUsers = await newestUsers(session, oldUsers?.databases ?? [])
  return {
    ...(await restoredUsers(session, { data: newClusterUsers, present: newClusterUsers, wasOn: true }, undefined)),
    data: usersInData,
    present: oldClusterUsers,
  }
}

function warning(code: string, message: string, next: string): Problem[] {
  return [{ error: new DeployError({ code, message, next }), warning: true }]
}
