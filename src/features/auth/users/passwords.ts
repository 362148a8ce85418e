import { DeployError, exitCode, usageError } from '#base/errors.ts'
import { inParallel } from '#base/in-parallel.ts'
import { Secret } from '#base/secret.ts'
import { root } from '#inventory/auth-names.ts'
import { secretText } from '#inventory/explain/entry.ts'
import type { Auth, AuthUser, RevealSecret, SecretSource } from '#inventory/model.ts'
import { replacedError } from '#login/old-password.ts'
import { isHashOf } from '#login/password-hash.ts'
import { addAllToHistory, passwordsByUser, findPasswordReplacement } from '#login/password-history.ts'
import type { PkiStore } from '#pki/store.ts'
import { storedState } from '../stored.ts'
import { recognizeGroups } from './password-groups.ts'

/**
 * How the password in the inventory compares with the one that was set last. etcd shows no passwords, so their hashes
 * are recorded in the directory `pki/`.
 */
export type Password =
  /** `unrecorded`: `pki/` has no hash to compare it with, as after a restore or a takeover from another tool. */
  | { kind: 'same' | 'changed' | 'unrecorded'; secret: Secret }
  /**
   * `missing`: its source, such as a file, cannot be read. `invalid`: etcd cannot use it. `replaced`: it is an old
   * password of the user, so setting it would undo a later change.
   */
  | { kind: 'missing' | 'invalid' | 'replaced'; error: DeployError }
  /**
   * `none`: the user has no password. `keep`: the inventory leaves it as it is. `removed`: etcd-deploy has set one, and
   * the inventory has none any more.
   */
  | { kind: 'none' | 'keep' | 'removed' }

export type Passwords = ReadonlyMap<string, Password>

/** The declared users, with root last: the change of its password ends the login of the running command. */
export function usersWithRoot({ users, root: rootPassword }: Auth): [string, AuthUser][] {
  return [...Object.entries(users), [root, { roles: [root], ...rootPassword }]]
}

/** Whether the user's password is entered at a prompt. */
export function isPasswordPrompted(auth: Auth, user: string): boolean {
  const source = (user === root ? auth.root : auth.users[user])?.password
  return typeof source === 'object' && source.from === 'prompt'
}

export interface PasswordReader {
  reveal: RevealSecret
  /** Decides whether an old password of the user may be set again. Otherwise it counts as `replaced`. */
  allowsOld(user: string, refusal: DeployError): boolean | Promise<boolean>
}

/** Reads the password of each user in the inventory from its source, and compares it with the recorded hash. */
export async function comparePasswords(
  auth: Auth,
  store: PkiStore | undefined,
  clusterId: string,
  { reveal, allowsOld }: PasswordReader,
): Promise<Passwords> {
  const hashes = recordedHashes(store, clusterId)
  const read = async (user: string, source: AuthUser['password']): Promise<Password> => {
    if (source === 'keep') return { kind: 'keep' }
    if (source === undefined) return { kind: hashes.has(user) ? 'removed' : 'none' }
    const secret = await reveal(source).catch((error: unknown) => {
      if (error instanceof DeployError && error.exitCode !== exitCode.interrupted) return error
      throw error
    })
    if (secret instanceof DeployError) return { kind: 'missing', error: secret }
    const error = invalidPassword(user, source, secret.reveal())
    return error === undefined ? { kind: 'unrecorded', secret } : { kind: 'invalid', error }
  }
  let history: ReturnType<typeof passwordsByUser> | undefined
  const compare = async (user: string, source: SecretSource, secret: Secret): Promise<Password> => {
    const hash = hashes.get(user)
    if (hash && (await isHashOf(secret, hash))) return { kind: 'same', secret }
    history ??= passwordsByUser(store)
    const replacement = await findPasswordReplacement(history.get(user) ?? [], secret)
    const refusal = replacement && replacedError(replacement, source)
    if (refusal !== undefined && !(await allowsOld(user, refusal))) return { kind: 'replaced', error: refusal }
    return { kind: hash ? 'changed' : 'unrecorded', secret }
  }
  const users = usersWithRoot(auth)
  const passwords = new Map(
    await inParallel(users, async ([user, { password }]) => [user, await read(user, password)] as const),
  )
  const secrets = secretsIn(passwords)
  await recognizeGroups(store, auth, secrets)
  await inParallel(users, async ([user, { password: source }]) => {
    const secret = secrets.get(user)
    if (secret !== undefined && typeof source === 'object') passwords.set(user, await compare(user, source, secret))
  })
  return passwords
}

/** The passwords that are at hand and usable, by user. */
export function secretsIn(passwords: Passwords): Map<string, Secret> {
  return new Map([...passwords].flatMap(([user, password]) => ('secret' in password ? [[user, password.secret]] : [])))
}

/** Returns the hashes in `pki/`, by user, if they are those of this cluster. */
export function recordedHashes(store: PkiStore | undefined, clusterId: string): Map<string, string> {
  const state = storedState.read(store)
  const all = state?.clusterId === clusterId ? (state.passwords ?? []) : []
  return new Map(all.map(({ user, hash }) => [user, hash]))
}

/**
 * Runs `change`, and records in `pki/` the passwords that it gives these users. Their hashes are empty while it runs,
 * so after an interruption they count as unknown. `removed` means that a user loses its password, and `none` that it
 * has none to record.
 */
export async function recordingPasswords<T>(
  store: PkiStore | undefined,
  clusterId: string,
  newPasswords: ReadonlyMap<string, Secret | 'none' | 'removed'>,
  change: () => Promise<T>,
): Promise<T> {
  if (store === undefined || newPasswords.size === 0) return change()
  const hashesDuringChange = recordedHashes(store, clusterId)
  const hashesAfterChange = recordedHashes(store, clusterId)
  const secrets = new Map<string, Secret>()
  for (const [user, password] of newPasswords) {
    hashesAfterChange.delete(user)
    // Only a later entry in the history marks a password as replaced. So a removal is entered as the empty password,
    // which no user can have.
    if (password !== 'none') secrets.set(user, password === 'removed' ? new Secret('') : password)
  }
  for (const [user, hash] of await notePasswords(store, secrets)) {
    if (newPasswords.get(user) === 'removed') continue
    hashesDuringChange.set(user, '')
    hashesAfterChange.set(user, hash)
  }
  const record = (hashes: ReadonlyMap<string, string>): Promise<void> => {
    const state = storedState.read(store)
    const storedEntries = new Map(
      state?.clusterId === clusterId ? state.passwords?.map((each) => [each.user, each]) : [],
    )
    const passwords = [...hashes].map(([user, hash]) => {
      // Reuse an unchanged entry, so that it keeps its other fields.
      const stored = storedEntries.get(user)
      return stored?.hash === hash ? stored : { user, hash }
    })
    // A user whom a restore has left without a password stays in this list until it has a hash again.
    const lockedByRestore = state?.lockedByRestore?.filter((user) => !hashes.get(user))
    return storedState.write(store, { ...state, clusterId, passwords, ...(lockedByRestore && { lockedByRestore }) })
  }
  await record(hashesDuringChange)
  const result = await change()
  await record(hashesAfterChange)
  return result
}

/** Adds passwords to the history, so that the earlier ones of their users count as replaced. Returns their hashes. */
export function notePasswords(store: PkiStore, secrets: ReadonlyMap<string, Secret>): Promise<Map<string, string>> {
  const lastHashes = new Map(storedState.read(store)?.passwords?.map(({ user, hash }) => [user, hash]))
  return addAllToHistory(store, secrets, lastHashes)
}

function invalidPassword(user: string, source: SecretSource, password: string): DeployError | undefined {
  const sourceNote = source.from === 'prompt' ? '' : ` in the ${secretText(source)}`
  const invalid = (problem: string, next: string): DeployError =>
    usageError(`the password of ${user}${sourceNote} ${problem}`, next)
  if (password.trim() === '') return invalid('is empty', 'give the password there')
  if (password.trim() !== password)
    return invalid('begins or ends with a space or a line end', 'remove that space or line end')
  if (/\p{Cc}/u.test(password))
    return invalid('has several lines or control characters', 'give only the password, on one line')
  if (Buffer.byteLength(password) > 72)
    return invalid('is longer than the 72 bytes that etcd accepts', 'choose a shorter password')
  return undefined
}
