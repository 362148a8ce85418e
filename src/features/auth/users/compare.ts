import { combineErrors, DeployError } from '../../../base/errors.ts'
import type { Auth, RevealSecret } from '../../../inventory/model.ts'
import type { PkiStore } from '../../../pki/store.ts'
import { differencesOf, type Difference } from './differences.ts'
import { comparePasswords, recordedHashes, type Passwords } from './passwords.ts'
import type { FoundAuth } from './read.ts'

export interface Comparison {
  found: FoundAuth
  passwords: Passwords
  differences: Difference[]
  /** The users whose passwords are missing or invalid. `isNeeded`: the inventory cannot be applied without it. */
  unusable: { user: string; error: DeployError; isNeeded: boolean }[]
}

/** What a cluster has before its first user. */
export const nothingFound: FoundAuth = { isOn: false, clusterId: '', users: new Map(), roles: new Map() }

export async function compare(
  auth: Auth,
  found: FoundAuth,
  store: PkiStore | undefined,
  reveal: RevealSecret,
): Promise<Comparison> {
  const passwords = await comparePasswords(auth, recordedHashes(store, found.clusterId), reveal)
  const unusable = [...passwords].flatMap(([user, password]) =>
    'error' in password
      ? [{ user, error: password.error, isNeeded: password.kind === 'invalid' || !found.users.has(user) }]
      : [],
  )
  return { found, passwords, differences: differencesOf(auth, found, passwords), unusable }
}

export function refuseUnusable(unusable: Comparison['unusable']): void {
  const errors = unusable.map(({ user, error }) => {
    const { code, message, tried = `read the password of ${user}`, next, exitCode } = error
    return new DeployError({ code, message, tried, next, exitCode })
  })
  if (errors.length > 0) throw combineErrors(errors, `${errors.length} passwords of etcd's users cannot be used`)
}
