import { DeployError } from '#base/errors.ts'
import { quoteIfNeeded } from '#base/quote.ts'
import { Secret } from '#base/secret.ts'
import { suggest } from '#base/suggest.ts'
import { needsPassword } from '#deployed/login/layout.ts'
import type { Problem } from '#engine/problem.ts'
import type { AuthStore } from '#etcd/snapshot/auth-store.ts'
import { root } from '#inventory/auth-names.ts'
import type { Auth, RevealSecret } from '#inventory/model.ts'
import { readPasswordReplacement } from '#login/password-history.ts'
import { passwordOnHost } from '#login/passwords.ts'
import type { PkiStore } from '#pki/store.ts'
import type { Session } from '#session/session.ts'
import { withLocks } from '#session/with-locks.ts'
import { installRootPassword } from '../keep-on-hosts.ts'
import { noteAuthState } from '../note-state.ts'
import { silentReader } from '../status/read.ts'
import { storedState } from '../stored.ts'
import {
  comparePasswords,
  isPasswordPrompted,
  notePasswords,
  type Password,
  type Passwords,
} from '../users/passwords.ts'
import { decideUsers, secretOf, type UsersDecision, type Knowledge, type UserSources } from './decide.ts'
import { matches, unreadHash } from './hashes.ts'
import { currentPasswords, isRecordedOff } from './recorded.ts'

/**
 * The users that a restored cluster gets (`users`), and root's password for the hosts (`login`). It also has the facts
 * behind that decision: the users in the snapshot (`data`), those of the replaced cluster (`present`), and the
 * inventory's `passwords`.
 */
export type RestoredUsers = Knowledge & UsersDecision

/**
 * Decides the users of a restored cluster, and changes nothing. A snapshot may have outdated users and passwords, so
 * they are taken from the cluster that the restore replaces (`candidates.present`), or else from the inventory.
 * `clusterId` is that of the replaced cluster, in hex.
 */
export async function restoredUsers(
  session: Session,
  candidates: UserSources,
  clusterId: string | undefined,
): Promise<RestoredUsers> {
  const { cluster, reveal } = session
  const { auth } = cluster
  const store = auth && (await readableStore(session))
  // If the replaced cluster's users are outdated, use none of them. `pki/` then shows that authentication was on.
  const sources = hasMissedChange(candidates.present, store, clusterId)
    ? { ...candidates, present: undefined, wasOn: true }
    : candidates
  const hostPasswords = needsPassword(cluster) ? await rootPasswordsOnHosts(session, store, sources.present) : undefined
  // Prompt for passwords only if the replaced cluster cannot supply them, or if no host has that of root.
  const mayPrompt = sources.present?.isOn !== true || hostPasswords?.length === 0
  // Controllers can share `pki/` through the hosts. If the newest copy could not be fetched, reading a password fails
  // with that error, because a colleague may have replaced any of them.
  const notFetched = session.sharing?.notFetched
  const reader = mayPrompt ? reveal : silentReaders.getOrInsertComputed(reveal, silentReader)
  const read: RevealSecret = notFetched ? () => Promise.reject(notFetched) : reader
  const passwords: Passwords = auth ? await passwordsAtHand(auth, store, candidates.data, read) : new Map()
  const upToDateInSnapshot = currentPasswords(notFetched ? undefined : store, sources, passwords)
  const facts: Knowledge = { ...sources, auth, passwords, kept: hostPasswords, current: upToDateInSnapshot }
  return { ...facts, ...(await decideUsers(facts)) }
}

/** One for each run. A restore decides several times, and the slow hashes are kept with each password that was read. */
const silentReaders = new WeakMap<RevealSecret, RevealSecret>()

/** Whether `pki/` is up to date, as far as the controller knows, and says that authentication was off. */
export async function wasRecordedOff(session: Session): Promise<boolean> {
  return session.sharing?.notFetched === undefined && isRecordedOff(await readableStore(session))
}

/** Records whether the restored cluster has authentication on, for the next restore. */
export async function noteRestoredAuth(session: Session, isOn: boolean): Promise<void> {
  if (isOn || session.cluster.auth !== undefined) await noteAuthState(await readableStore(session), { isOn })
}

/**
 * Records in `pki/` the passwords that the restored cluster is about to get, and installs that of root on the hosts.
 */
export async function storeRestoredPasswords(session: Session, restored: RestoredUsers): Promise<void> {
  const { users, present, passwords, login } = restored
  const changed = new Map<string, Secret>()
  for (const [name, { hash }] of users.users) {
    // Record only a password that the restore changes to that of the inventory.
    const secret = hash === present?.users.get(name)?.hash ? undefined : secretOf(passwords, name)
    if (secret !== undefined && (await matches(secret, hash))) changed.set(name, secret)
  }
  const store = changed.size === 0 ? undefined : await readableStore(session)
  if (store !== undefined) await notePasswords(store, changed)
  await noteRestoredAuth(session, users.isOn)
  await noteLockedUsers(session, restored)
  if (login !== undefined) await withLocks(session, (locked) => installRootPassword(locked, login.secret))
}

/**
 * Records the users that the restore leaves without a password. No client can be using such a login, so `up` later sets
 * it without a question.
 */
async function noteLockedUsers(session: Session, { auth, users, passwords, login }: RestoredUsers): Promise<void> {
  const store = auth && (await readableStore(session))
  // Drop `endedLogins` and the old `lockedByRestore`, as both are about the replaced cluster.
  const { endedLogins, lockedByRestore, ...state } = storedState.read(store) ?? {}
  const locked = [...passwords].flatMap(([name, password]) => {
    // An empty hash accepts no password, and nobody knows a random one.
    const isLocked = users.users.get(name)?.hash === '' || (name === root && login?.isRandom === true)
    return isLocked && 'error' in password ? name : []
  })
  if (store !== undefined && (locked.length > 0 || (endedLogins ?? lockedByRestore) !== undefined))
    await storedState.write(store, { ...state, ...(locked.length > 0 && { lockedByRestore: locked }) })
}

/**
 * Warns of each user in the inventory that the restore deletes, locks (an empty hash), or leaves with a password that
 * comes from neither the snapshot nor the inventory.
 */
export async function passwordProblems({ users, data, passwords, login }: RestoredUsers): Promise<Problem[]> {
  const errors: DeployError[] = []
  for (const [name, password] of passwords) {
    const hash = users.users.get(name)?.hash
    if (hash === undefined && data.users.has(name)) errors.push(absentError(name))
    if (hash === undefined || hash === unreadHash || password.kind === 'none' || password.kind === 'removed') continue
    const isHostsLogin = name === root && login !== undefined
    const keepsSnapshotHash = hash === data.users.get(name)?.hash
    // With `password: 'keep'`, the inventory does not know the password, so only a change of the hash shows.
    if (password.kind === 'keep') {
      if (!keepsSnapshotHash && data.users.get(name)?.hash)
        errors.push((hash === '' ? lockedError : oldPasswordError)(name, password))
    } else if (hash === '' || (isHostsLogin && login.isRandom)) errors.push(lockedError(name, password))
    else if (keepsSnapshotHash || (isHostsLogin && password.kind === 'missing')) continue
    else if (!('secret' in password && (await matches(password.secret, hash))))
      errors.push(oldPasswordError(name, password))
  }
  return errors.map((error) => ({ error, warning: true }))
}

function lockedError(user: string, password: Password): DeployError {
  const why = 'error' in password ? `: ${password.error.message}` : ''
  return new DeployError({
    code: 'user-locked',
    message: `the restore locks the user ${user}, as its present password is not at hand${why}`,
    next: howToSet(user, password),
  })
}

function oldPasswordError(user: string, password: Password): DeployError {
  const why = 'error' in password ? password.error.message : 'the inventory does not have it'
  return new DeployError({
    code: 'password-not-checked',
    message: `the user ${user} keeps the password that it had before the restore, which is not at hand: ${why}`,
    next:
      password.kind === 'keep'
        ? howToSet(user, password)
        : `its clients need nothing; to verify it afterwards, provide the present password and run: ${suggest`up`}`,
  })
}

function absentError(user: string): DeployError {
  return new DeployError({
    code: 'users-differ',
    message: `the user ${user} was deleted and does not come back, although the inventory names it`,
    next: `afterwards, see what the inventory would change: ${suggest`plan`}`,
  })
}

function howToSet(user: string, { kind }: Password): string {
  return kind === 'keep'
    ? `afterwards, to set it on a host: sudo etcdctl user passwd -- ${quoteIfNeeded(user)}`
    : `afterwards, provide the present password or a new one, and run: ${suggest`up`}`
}

/**
 * Reads the inventory's passwords for a restore. One that is entered at a prompt counts only if `pki/` or the restored
 * data confirms it, so that a typing error cannot become a password.
 */
async function passwordsAtHand(
  auth: Auth,
  store: PkiStore | undefined,
  data: AuthStore,
  reveal: RevealSecret,
): Promise<Passwords> {
  const clusterId = storedState.read(store)?.clusterId ?? ''
  const all = new Map(await comparePasswords(auth, store, clusterId, { reveal, allowsOld: () => false }))
  for (const [user, password] of all) {
    if (!isPasswordPrompted(auth, user) || !('secret' in password) || password.kind === 'same') continue
    if (await matches(password.secret, data.users.get(user)?.hash ?? '')) continue
    all.set(user, {
      kind: 'invalid',
      error: new DeployError({ message: 'neither pki/ nor the data has the one that you typed' }),
    })
  }
  return all
}

/**
 * Whether the users that were read from the replaced cluster are older than the last change that `pki/` records. The
 * only surviving member may have been down while authentication was turned on or a password was changed.
 */
function hasMissedChange(
  present: AuthStore | undefined,
  store: PkiStore | undefined,
  clusterId: string | undefined,
): boolean {
  const last = storedState.read(store)?.lastChange
  if (present === undefined || last === undefined || BigInt(last.clusterId).toString(16) !== clusterId) return false
  return present.revision < last.revision || (present.revision === last.revision && !present.isOn)
}

/**
 * Opens `pki/`, but only warns and returns undefined if its password records are damaged, as they must not block a
 * restore.
 */
async function readableStore({ state, emit }: Session): Promise<PkiStore | undefined> {
  const store = await state.openPki()
  try {
    // Both reads only test the files: they throw if one is damaged.
    storedState.read(store)
    await readPasswordReplacement(store, '', new Secret(''))
    return store
  } catch (error) {
    if (!(error instanceof DeployError)) throw error
    emit({ type: 'warning', message: `replaced passwords are not recognised: ${error.message}` })
    return undefined
  }
}

/** The limit of bcrypt, and so of etcd. */
const maxPasswordBytes = 72

/** Reads the passwords of root from the files on the hosts, and leaves out those that were replaced since. */
async function rootPasswordsOnHosts(
  session: Session,
  store: PkiStore | undefined,
  present: AuthStore | undefined,
): Promise<Secret[]> {
  const files = await Promise.all([...session.connections.keys()].map((name) => passwordOnHost(session, name)))
  const lines = new Set(
    files.map(
      (file) =>
        Buffer.from(file?.reveal() ?? [])
          .toString()
          .split('\n', 1)[0] ?? '',
    ),
  )
  const all = [...lines]
    .filter((line) => line !== '' && Buffer.byteLength(line) <= maxPasswordBytes)
    .map((line) => new Secret(line))
  // An empty hash marks an interrupted change, after which etcd may still have the password that counts as replaced.
  const isChanging = storedState.read(store)?.passwords?.some(({ user, hash }) => user === root && hash === '') === true
  const isValid = async (secret: Secret): Promise<boolean> =>
    (await readPasswordReplacement(store, root, secret)) === undefined ||
    (isChanging && matches(secret, present?.users.get(root)?.hash ?? ''))
  const valid = await Promise.all(all.map(isValid))
  return all.filter((_, index) => valid[index])
}
