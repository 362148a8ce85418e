import { DeployError, exitCode, usageError } from '#base/errors.ts'
import { Secret } from '#base/secret.ts'
import { root } from '#inventory/auth-names.ts'
import { secretText } from '#inventory/explain/entry.ts'
import type { Auth, AuthUser, RevealSecret, SecretSource } from '#inventory/model.ts'
import { replacedError } from '#login/old-password.ts'
import { addAllToHistory, addToHistory, isHashOf, passwordsByUser, replacementIn } from '#login/password-history.ts'
import type { PkiStore } from '#pki/store.ts'
import { storedState } from '../stored.ts'

/** How the password in the inventory compares with the one that was set last. */
export type Password =
  /** `unrecorded`: `pki/` has no hash of it, as after a restore or an adoption. */
  | { kind: 'same' | 'changed' | 'unrecorded'; secret: Secret }
  /** `missing`: it is not at hand. `invalid`: etcd cannot use it. `replaced`: another one was set after it. */
  | { kind: 'missing' | 'invalid' | 'replaced'; error: DeployError }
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

export interface PasswordReader {
  reveal: RevealSecret
  /** Decides whether a replaced password counts like a new one. */
  allowsOld(user: string, refusal: DeployError): boolean | Promise<boolean>
}

export async function comparePasswords(
  auth: Auth,
  store: PkiStore | undefined,
  clusterId: string,
  { reveal, allowsOld }: PasswordReader,
): Promise<Passwords> {
  const hashes = recordedHashes(store, clusterId)
  let history: ReturnType<typeof passwordsByUser> | undefined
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
    if (hash && (await isHashOf(secret, hash))) return { kind: 'same', secret }
    history ??= passwordsByUser(store)
    const replacement = await replacementIn(history.get(user) ?? [], secret)
    const refusal = replacement && replacedError(replacement, source)
    if (refusal !== undefined && !(await allowsOld(user, refusal))) return { kind: 'replaced', error: refusal }
    return { kind: hash ? 'changed' : 'unrecorded', secret }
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

/** Records the passwords that `change` gives these users. If it is interrupted, their hashes stay empty. */
export async function recordingPasswords<T>(
  store: PkiStore | undefined,
  clusterId: string,
  after: ReadonlyMap<string, Secret | 'none' | 'removed'>,
  change: () => Promise<T>,
): Promise<T> {
  if (store === undefined || after.size === 0) return change()
  const [during, final] = [recordedHashes(store, clusterId), recordedHashes(store, clusterId)]
  const secrets = new Map<string, Secret>()
  for (const [user, password] of after) {
    final.delete(user)
    // No user can have the empty password, so it marks all earlier ones as replaced.
    if (password !== 'none') secrets.set(user, password === 'removed' ? new Secret('') : password)
  }
  const present = new Map(storedState.read(store)?.passwords?.map(({ user, hash }) => [user, hash]))
  for (const [user, hash] of await addAllToHistory(store, secrets, present)) {
    if (after.get(user) === 'removed') continue
    during.set(user, '')
    final.set(user, hash)
  }
  const record = (hashes: ReadonlyMap<string, string>): Promise<void> => {
    const state = storedState.read(store)
    const before = new Map(state?.clusterId === clusterId ? state.passwords?.map((each) => [each.user, each]) : [])
    const passwords = [...hashes].map(([user, hash]) => {
      const kept = before.get(user)
      return kept?.hash === hash ? kept : { user, hash }
    })
    return storedState.write(store, { ...state, clusterId, passwords })
  }
  await record(during)
  const result = await change()
  await record(final)
  return result
}

/** From now on, the earlier passwords of the user count as replaced. Returns the hash. */
export function notePassword(store: PkiStore, user: string, password: Secret): Promise<string> {
  const before = storedState.read(store)?.passwords?.find((each) => each.user === user)
  return addToHistory(store, user, password, before?.hash)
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
