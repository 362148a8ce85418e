import { randomBytes, scrypt } from 'node:crypto'

import { DeployError, exitCode, usageError } from '../../../base/errors.ts'
import type { Secret } from '../../../base/secret.ts'
import { root } from '../../../inventory/auth-names.ts'
import { secretText } from '../../../inventory/explain/entry.ts'
import type { Auth, AuthUser, RevealSecret, SecretSource } from '../../../inventory/model.ts'
import type { PkiStore } from '../../../pki/store.ts'
import { storedState } from '../stored.ts'

/** How the password in the inventory compares with the one that was set last. */
export type Password =
  /** `unrecorded`: `pki/` has no hash of it, as after a restore or an adoption. */
  | { kind: 'same' | 'changed' | 'unrecorded'; secret: Secret }
  /** `missing`: it is not at hand. `invalid`: etcd cannot use it. */
  | { kind: 'missing' | 'invalid'; error: DeployError }
  /** `removed`: etcd-deploy has set one, and the inventory has none any more. */
  | { kind: 'none' | 'keep' | 'removed' }

export type Passwords = ReadonlyMap<string, Password>

/** The declared users, with root last: the change of its password ends the login of the running command. */
export function usersWithRoot({ users, root: own }: Auth): [string, AuthUser][] {
  return [...Object.entries(users), [root, { roles: [root], ...own }]]
}

export function isTyped(auth: Auth, user: string): boolean {
  const source = (user === root ? auth.root : auth.users[user])?.password
  return typeof source === 'object' && source.from === 'prompt'
}

export async function comparePasswords(
  auth: Auth,
  hashes: ReadonlyMap<string, string>,
  reveal: RevealSecret,
): Promise<Passwords> {
  const compare = async (user: string, source: AuthUser['password']): Promise<Password> => {
    const hash = hashes.get(user)
    if (source === 'keep') return { kind: 'keep' }
    if (source === undefined) return { kind: hash === undefined ? 'none' : 'removed' }
    const secret = await reveal(source).catch((error: unknown) => {
      if (error instanceof DeployError && error.exitCode !== exitCode.interrupted) return error
      throw error
    })
    if (secret instanceof DeployError) return { kind: 'missing', error: secret }
    const error = invalidPassword(user, source, secret.reveal())
    if (error !== undefined) return { kind: 'invalid', error }
    if (hash === undefined || hash === '') return { kind: 'unrecorded', secret }
    return { kind: (await hashOf(secret, hash.split(':')[1])) === hash ? 'same' : 'changed', secret }
  }
  const all = usersWithRoot(auth).map(async ([user, { password }]) => [user, await compare(user, password)] as const)
  return new Map(await Promise.all(all))
}

/** Returns the hashes in `pki/`, by user, if they are those of this cluster. */
export function recordedHashes(store: PkiStore | undefined, clusterId: string): Map<string, string> {
  const state = storedState.read(store)
  const all = state?.clusterId === clusterId ? (state.passwords ?? []) : []
  return new Map(all.map(({ user, hash }) => [user, hash]))
}

/** Records the password that each of these users has now. `unknown`: it is about to change. */
export async function recordPasswords(
  store: PkiStore,
  clusterId: string,
  now: ReadonlyMap<string, Secret | 'unknown' | 'none'>,
): Promise<void> {
  if (now.size === 0) return
  const hashes = recordedHashes(store, clusterId)
  await Promise.all(
    [...now].map(async ([user, password]) => {
      if (password === 'none') hashes.delete(user)
      else hashes.set(user, password === 'unknown' ? '' : await hashOf(password))
    }),
  )
  const passwords = [...hashes].map(([user, hash]) => ({ user, hash }))
  await storedState.write(store, { ...storedState.read(store), clusterId, passwords })
}

function invalidPassword(user: string, source: SecretSource, password: string): DeployError | undefined {
  const place = source.from === 'prompt' ? '' : ` in the ${secretText(source)}`
  const invalid = (problem: string, next: string): DeployError =>
    usageError(`the password of ${user}${place} ${problem}`, next)
  if (password.trim() === '') return invalid('is empty', 'give the password there')
  if (password.trim() !== password)
    return invalid('begins or ends with a space or a line end', 'remove that space or line end')
  if (/\p{Cc}/u.test(password))
    return invalid('has several lines or control characters', 'give only the password, on one line')
  if (Buffer.byteLength(password) > 72)
    return invalid('is longer than the 72 bytes that etcd accepts', 'choose a shorter password')
  return undefined
}

function hashOf(password: Secret, salt = randomBytes(16).toString('hex')): Promise<string> {
  return new Promise((resolve, reject) => {
    scrypt(password.reveal(), salt, 32, (error, hash) =>
      error === null ? resolve(`scrypt:${salt}:${hash.toString('hex')}`) : reject(error),
    )
  })
}
