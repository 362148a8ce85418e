import { combineErrors, DeployError } from '#base/errors.ts'
import type { Auth, Cluster, RevealSecret } from '#inventory/model.ts'
import { askForOldPassword } from '#login/old-password.ts'
import type { PkiStore } from '#pki/store.ts'
import type { Session } from '#session/session.ts'
import { authDifferences, type AuthDifference } from './differences.ts'
import { comparePasswords, type PasswordReader, type Passwords } from './passwords.ts'
import type { CurrentAuth } from './read.ts'

/** The result of comparing the inventory's `auth` with the users and roles that etcd has (`currentAuth`). */
export interface AuthComparison {
  currentAuth: CurrentAuth
  passwords: Passwords
  differences: AuthDifference[]
  /**
   * The users whose passwords are missing, invalid or replaced. `isNeeded` is true if the inventory cannot be applied
   * without the password.
   */
  unusable: { user: string; error: DeployError; isNeeded: boolean }[]
}

/** What a cluster has before its first user. */
export const emptyAuth: CurrentAuth = { isOn: false, clusterId: '', users: new Map(), roles: new Map() }

export async function compare(
  auth: Auth,
  currentAuth: CurrentAuth,
  store: PkiStore | undefined,
  reader: PasswordReader,
): Promise<AuthComparison> {
  const passwords = await comparePasswords(auth, store, currentAuth.clusterId, reader)
  // A password that is only not at hand is not needed if its user exists already, and keeps the one that it has.
  const unusable = [...passwords].flatMap(([user, password]) =>
    'error' in password
      ? [{ user, error: password.error, isNeeded: password.kind !== 'missing' || !currentAuth.users.has(user) }]
      : [],
  )
  return { currentAuth, passwords, differences: authDifferences(auth, currentAuth, passwords), unusable }
}

/** Reads passwords for a command that sets them. Asks before a password that was replaced is set again. */
export function askingReader(session: Session): PasswordReader {
  return { reveal: session.reveal, allowsOld: (user, refusal) => askForOldPassword(session, user, refusal) }
}

/**
 * Reads passwords for a preview, which shows what `up` would do if the user confirmed nothing. Setting a replaced
 * password again needs consent only if several controllers share their `state`, as it may undo a colleague's change.
 */
export function previewReader({ state }: Cluster, reveal: RevealSecret): PasswordReader {
  return { reveal, allowsOld: () => state === undefined }
}

export function refuseUnusable(unusable: AuthComparison['unusable']): void {
  const errors = unusable.map(({ user, error }) => {
    const { code, message, tried = `read the password of ${user}`, next, exitCode } = error
    return new DeployError({ code, message, tried, next, exitCode })
  })
  if (errors.length > 0) throw combineErrors(errors, `${errors.length} passwords of etcd's users cannot be used`)
}
