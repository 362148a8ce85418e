import { randomBytes } from 'node:crypto'

import { Secret } from '#base/secret.ts'
import type { AuthStore, StoredUser } from '#etcd/snapshot/auth-store.ts'
import { root } from '#inventory/auth-names.ts'
import type { Auth } from '#inventory/model.ts'
import { usersWithRoot, type Passwords } from '../users/passwords.ts'
import { permissionsOf } from '../users/permissions.ts'
import { changeLines } from './changes.ts'
import { bcryptHash, matches } from './hashes.ts'

/** The places from which a restored cluster can get its users. The replaced cluster is the one before the restore. */
export interface UserSources {
  /** What the restored data has. */
  data: AuthStore
  /** What the replaced cluster has. Undefined if that is unknown. */
  present: AuthStore | undefined
  /** Whether the replaced cluster had authentication on, which may be known without its users. */
  wasOn: boolean | undefined
  /** The users of a cluster that was shut down with `down`. They serve only to tell which passwords are current. */
  ended?: AuthStore | undefined
}

/** All that `decideUsers` takes into account: these sources, and the inventory's `auth` with its passwords. */
export interface Knowledge extends UserSources {
  auth: Auth | undefined
  passwords: Passwords
  /**
   * The passwords with which the hosts log in to etcd as root, except those known to be outdated. Undefined if the
   * hosts log in with a certificate.
   */
  kept: readonly Secret[] | undefined
  /** The users whose password has not changed since the data was saved. */
  current?: ReadonlySet<string>
}

/** The users and roles that the restore writes into the data. */
export interface UsersDecision {
  users: AuthStore
  /** The password with which the hosts must log in as root. `isRandom`: it was made up, as no known one is usable. */
  login?: { secret: Secret; isRandom: boolean }
}

/**
 * Decides the users of a restored cluster. Restoring old data must not bring back deleted users or old passwords, so
 * the users are those of the replaced cluster. If these are unknown, they are those of the inventory.
 */
export async function decideUsers(known: Knowledge): Promise<UsersDecision> {
  const { data, present: replaced, auth } = known
  const mustBeOn = replaced?.isOn ?? known.wasOn ?? auth !== undefined
  if (auth === undefined && !mustBeOn) return { users: data }
  const isOn = mustBeOn || data.isOn
  // Apply the inventory's users only if the replaced cluster's users are unknown, or if it had authentication off and
  // differs from the data. Otherwise leave that to `up`: an outdated inventory could grant revoked access again.
  const usesInventory = auth !== undefined && (!replaced || (!replaced.isOn && changeLines(data, replaced).length > 0))
  const base = replaced ?? (usesInventory ? undefined : data)
  const users = new Map(base?.users)
  const roles = new Map(base?.roles)
  if (usesInventory) {
    if (!roles.has(root)) roles.set(root, [])
    for (const [name, role] of Object.entries(auth.roles)) roles.set(name, permissionsOf(role))
    for (const [name, user] of usersWithRoot(auth)) {
      const inReplaced = users.get(name)
      const inData = data.users.get(name)
      const confirmedHash = known.current?.has(name) === true ? inData?.hash : undefined
      // Prefer the replaced cluster's password, then the inventory's, then the one in the data if it is known to be
      // current. An empty hash means that no password logs in.
      const hash =
        inReplaced?.hash || (await hashFor(name, secretOf(known.passwords, name), inData)) || (confirmedHash ?? '')
      users.set(name, { ...(hash === '' && inReplaced), hash, roles: user.roles })
    }
  }
  const rootUser = users.get(root) ?? { roles: [root], hash: '' }
  // If the hosts log in as root with a password, the restored cluster must accept one that they will have.
  const login = isOn && known.kept !== undefined ? await loginOfRoot(known, known.kept) : undefined
  if (isOn)
    users.set(
      root,
      login === undefined ? rootUser : { roles: rootUser.roles, hash: await hashFor(root, login.secret, rootUser) },
    )
  // etcd rejects tokens with an older auth revision. Raise it by a wide margin, so that all earlier tokens end, even if
  // the cluster keeps its signing key.
  const revision = Math.max(data.revision, replaced?.revision ?? 0) + 1_000_000
  return { users: { isOn, revision, users, roles }, ...(login && { login }) }
}

export function secretOf(passwords: Passwords, user: string): Secret | undefined {
  const password = passwords.get(user)
  return password !== undefined && 'secret' in password ? password.secret : undefined
}

/** Chooses root's password for the restored cluster. It is random if no known password is usable. */
async function loginOfRoot(
  { present: replaced, passwords }: Knowledge,
  onHosts: readonly Secret[],
): Promise<UsersDecision['login']> {
  const inInventory = secretOf(passwords, root)
  const candidates = inInventory === undefined ? onHosts : [...onHosts, inInventory]
  const hash = replaced?.isOn === true ? replaced.users.get(root)?.hash : undefined
  // Take the password that the replaced cluster accepted, or the first one if its hash is unknown.
  for (const secret of candidates) if (!hash || (await matches(secret, hash))) return { secret, isRandom: false }
  // No known password matches, so someone has changed root's with etcdctl. Use the inventory's, unless the hosts have
  // it too: then it is the very password that was given up.
  if (inInventory !== undefined && onHosts.every((each) => each.reveal() !== inInventory.reveal()))
    return { secret: inInventory, isRandom: false }
  return { secret: new Secret(randomBytes(24).toString('base64url')), isRandom: true }
}

/** Returns the stored hash if it fits the password, otherwise a new one. Empty without a password. */
async function hashFor(user: string, secret: Secret | undefined, stored: StoredUser | undefined): Promise<string> {
  if (secret === undefined) return ''
  return stored !== undefined && (await matches(secret, stored.hash)) ? stored.hash : bcryptHash(user, secret)
}
