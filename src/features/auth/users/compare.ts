import { combineErrors, DeployError } from '#base/errors.ts'
import type { Auth, Cluster, RevealSecret } from '#inventory/model.ts'
import { askForOldPassword } from '#login/old-password.ts'
import type { PkiStore } from '#pki/store.ts'
import type { Session } from '#session/session.ts'
import { differencesOf, type Difference } from './differences.ts'
import { comparePasswords, type PasswordReader, type Passwords } from './passwords.ts'
import type { FoundAuth } from './read.ts'

export interface Comparison {
  found: FoundAuth
  passwords: Passwords
  differences: Difference[]
  /**
   * The users whose passwords are missing, invalid or replaced. `isNeeded` is true if the inventory cannot be applied
   * without the password.
   */
  unusable: { user: string; error: DeployError; isNeeded: boolean }[]
}

/** What a cluster has before its first user. */
export const nothingFound: FoundAuth = { isOn: false, clusterId: '', users: new Map(), roles: new Map() }

export async function compare(
  auth: Auth,
  found: FoundAuth,
  store: PkiStore | undefined,
  reader: PasswordReader,
): Promise<Comparison> {
  const passwords = await comparePasswords(auth, store, found.clusterId, reader)
  const unusable = [...passwords].flatMap(([user, password]) =>
    'error' in password
      ? [{ user, error: password.error, isNeeded: password.kind !== 'missing' || !found.users.has(user) }]
      : [],
  )
  return { found, passwords, differences: differencesOf(auth, found, passwords), unusable }
}

/** For a command that sets passwords. */
export function askingReader(session: Session): PasswordReader {
  return { reveal: session.reveal, allowsOld: (user, refusal) => askForOldPassword(session, user, refusal) }
}

/** Reads passwords for a preview, which shows what `up` would do if the user confirmed nothing. */
export function previewReader({ state }: Cluster, reveal: RevealSecret): PasswordReader {
  return { reveal, allowsOld: () => state === undefined }
}

export function refuseUnusable(unusable: Comparison['unusable']): void {
  const errors = unusable.map(({ user, error }) => {
    const { code, message, tried = `read the password of ${user}`, next, exitCode } = error
    return new DeployError({ code, message, tried, next, exitCode })
  })
  if (errors.length > 0) throw combineErrors(errors, `${errors.length} passwords of etcd's users cannot be used`)
}
