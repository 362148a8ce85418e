import { DeployError } from '#base/errors.ts'
import { quoteIfNeeded } from '#base/quote.ts'
import { Secret } from '#base/secret.ts'
import { suggest } from '#base/suggest.ts'
import { needsPassword } from '#deployed/login/layout.ts'
import type { Problem } from '#engine/problem.ts'
import type { AuthStore } from '#etcd/snapshot/auth-store.ts'
import { root } from '#inventory/auth-names.ts'
import type { Auth, RevealSecret } from '#inventory/model.ts'
import { replacementOf } from '#login/password-history.ts'
import { keptPassword } from '#login/passwords.ts'
import type { PkiStore } from '#pki/store.ts'
import type { Session } from '#session/session.ts'
import { withLocks } from '#session/with-locks.ts'
import { keepOnHosts } from '../keep-on-hosts.ts'
import { noteAuthState } from '../note-state.ts'
import { silentReader } from '../status/read.ts'
import { storedState } from '../stored.ts'
import { comparePasswords, isTyped, notePassword, type Password, type Passwords } from '../users/passwords.ts'
import { decideUsers, secretOf, type Decision, type Knowledge, type UserSources } from './decide.ts'
import { matches, unread } from './hashes.ts'
import { currentPasswords, isRecordedOff } from './recorded.ts'

export type RestoredUsers = Knowledge & Decision

/** Decides the users of a restored cluster, and changes nothing. `clusterId`: that of the replaced cluster, in hex. */
export async function restoredUsers(
  session: Session,
  found: UserSources,
  clusterId: string | undefined,
): Promise<RestoredUsers> {
  const { cluster, reveal } = session
  const { auth } = cluster
  const store = auth && (await readableStore(session))
  const sources = hasMissedChange(found.present, store, clusterId)
    ? { ...found, present: undefined, wasOn: true }
    : found
  const kept = needsPassword(cluster) ? await keptOnHosts(session, store, sources.present) : undefined
  const asks = sources.present?.isOn !== true || kept?.length === 0
  const notFetched = session.sharing?.notFetched
  // Without the newest state, any password of this controller may be a replaced one.
  const read: RevealSecret = notFetched ? () => Promise.reject(notFetched) : asks ? reveal : silentReader()
  const passwords: Passwords = auth ? await passwordsAtHand(auth, store, found.data, read) : new Map()
  const current = currentPasswords(notFetched ? undefined : store, sources, passwords)
  const known: Knowledge = { ...sources, auth, passwords, kept, current }
  return { ...known, ...(await decideUsers(known)) }
}

/** Whether `pki/` is up to date, as far as the controller knows, and says that authentication was off. */
export async function wasRecordedOff(session: Session): Promise<boolean> {
  return session.sharing?.notFetched === undefined && isRecordedOff(await readableStore(session))
}

/** Records whether the restored cluster has authentication on, for the next restore. */
export async function noteRestoredAuth(session: Session, isOn: boolean): Promise<void> {
  if (isOn || session.cluster.auth !== undefined) await noteAuthState(await readableStore(session), { isOn })
}

/** Gives `pki/` and the hosts the passwords that the data is about to get. */
export async function keepPasswords(session: Session, restored: RestoredUsers): Promise<void> {
  const { users, present, passwords, login } = restored
  for (const [name, { hash }] of users.users) {
    const secret = hash === present?.users.get(name)?.hash ? undefined : secretOf(passwords, name)
    if (secret === undefined || !(await matches(secret, hash))) continue
    const store = await readableStore(session)
    if (store !== undefined) await notePassword(store, name, secret)
  }
  await noteRestoredAuth(session, users.isOn)
  if (login !== undefined) await withLocks(session, (locked) => keepOnHosts(locked, login.secret))
}

/** Names the users that have lost the password of the data, and have not got that of the inventory. */
export async function passwordProblems({ users, data, passwords, login }: RestoredUsers): Promise<Problem[]> {
  const errors: DeployError[] = []
  for (const [name, password] of passwords) {
    const hash = users.users.get(name)?.hash
    if (hash === undefined && data.users.has(name)) errors.push(absentError(name))
    if (hash === undefined || hash === unread || password.kind === 'none' || password.kind === 'removed') continue
    const isLogin = name === root && login !== undefined
    const isSame = hash === data.users.get(name)?.hash
    if (password.kind === 'keep') {
      if (!isSame && data.users.get(name)?.hash) errors.push((hash === '' ? lockedError : keptError)(name, password))
    } else if (hash === '' || (isLogin && login.isRandom)) errors.push(lockedError(name, password))
    else if (isSame || (isLogin && password.kind === 'missing')) continue
    else if (!('secret' in password && (await matches(password.secret, hash)))) errors.push(keptError(name, password))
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

function keptError(user: string, password: Password): DeployError {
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

/** A typing mistake must not become a password, so a typed one counts only if `pki/` or the data confirms it. */
async function passwordsAtHand(
  auth: Auth,
  store: PkiStore | undefined,
  data: AuthStore,
  reveal: RevealSecret,
): Promise<Passwords> {
  const clusterId = storedState.read(store)?.clusterId ?? ''
  const all = new Map(await comparePasswords(auth, store, clusterId, { reveal, allowsOld: () => false }))
  for (const [user, password] of all) {
    if (!isTyped(auth, user) || !('secret' in password) || password.kind === 'same') continue
    if (await matches(password.secret, data.users.get(user)?.hash ?? '')) continue
    all.set(user, {
      kind: 'invalid',
      error: new DeployError({ message: 'neither pki/ nor the data has the one that you typed' }),
    })
  }
  return all
}

/** The only survivor may have been down while authentication was turned on, or while a password was changed. */
function hasMissedChange(
  present: AuthStore | undefined,
  store: PkiStore | undefined,
  clusterId: string | undefined,
): boolean {
  const last = storedState.read(store)?.lastChange
  if (present === undefined || last === undefined || BigInt(last.clusterId).toString(16) !== clusterId) return false
  return present.revision < last.revision || (present.revision === last.revision && !present.isOn)
}

/** A damaged record of the passwords must not keep the cluster from coming back. */
async function readableStore({ state, emit }: Session): Promise<PkiStore | undefined> {
  const store = await state.openPki()
  try {
    storedState.read(store)
    await replacementOf(store, '', new Secret(''))
    return store
  } catch (error) {
    if (!(error instanceof DeployError)) throw error
    emit({ type: 'warning', message: `replaced passwords are not recognised: ${error.message}` })
    return undefined
  }
}

async function keptOnHosts(
  session: Session,
  store: PkiStore | undefined,
  present: AuthStore | undefined,
): Promise<Secret[]> {
  const files = await Promise.all([...session.connections.keys()].map((name) => keptPassword(session, name)))
  const lines = new Set(
    files.map(
      (file) =>
        Buffer.from(file?.reveal() ?? [])
          .toString()
          .split('\n', 1)[0] ?? '',
    ),
  )
  const all = [...lines].filter((line) => line !== '' && Buffer.byteLength(line) <= 72).map((line) => new Secret(line))
  // After an interrupted change, etcd may still have the password that counts as replaced.
  const isChanging = storedState.read(store)?.passwords?.some(({ user, hash }) => user === root && hash === '') === true
  const isValid = async (secret: Secret): Promise<boolean> =>
    (await replacementOf(store, root, secret)) === undefined ||
    (isChanging && matches(secret, present?.users.get(root)?.hash ?? ''))
  const valid = await Promise.all(all.map(isValid))
  return all.filter((_, index) => valid[index])
}
