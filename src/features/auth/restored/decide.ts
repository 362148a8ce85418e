import { randomBytes } from 'node:crypto'

import { Secret } from '#base/secret.ts'
import type { AuthStore, StoredUser } from '#etcd/snapshot/auth-store.ts'
import { root } from '#inventory/auth-names.ts'
import type { Auth } from '#inventory/model.ts'
import { usersWithRoot, type Passwords } from '../users/passwords.ts'
import { permissionsOf } from '../users/permissions.ts'
import { changeLines } from './changes.ts'
import { bcryptOf, matches } from './hashes.ts'

export interface UserSources {
  /** What the restored data has. */
  data: AuthStore
  /** What the replaced cluster has. Undefined if that is unknown. */
  present: AuthStore | undefined
  /** Whether the replaced cluster had authentication on, which may be known without its users. */
  wasOn: boolean | undefined
  /** The users in the data that `down` has left on the hosts. They only confirm passwords. */
  ended?: AuthStore | undefined
}

export interface Knowledge extends UserSources {
  auth: Auth | undefined
  passwords: Passwords
  /** The passwords of root on the hosts, without replaced ones. Undefined if a certificate is the login. */
  kept: readonly Secret[] | undefined
  /** The users whose password in the data is known to be the present one. */
  current?: ReadonlySet<string>
}

export interface Decision {
  users: AuthStore
  /** The password of root that the hosts must keep. `isRandom`: no other one was at hand. */
  login?: { secret: Secret; isRandom: boolean }
}

/**
 * Decides the users of a restored cluster. They are those of the replaced cluster. If that is unknown, the
 * inventory decides, because any user or password in the data may be outdated.
 */
export async function decideUsers(known: Knowledge): Promise<Decision> {
  const { data, present, auth } = known
  const mustBeOn = present?.isOn ?? known.wasOn ?? auth !== undefined
  if (auth === undefined && !mustBeOn) return { users: data }
  const isOn = mustBeOn || data.isOn
  // Apply the inventory's users only if the replaced cluster's users are unknown, or if it had authentication off and
  // differs from the data. Otherwise leave that to `up`: an outdated inventory could grant revoked access again.
  const applies = auth !== undefined && (!present || (!present.isOn && changeLines(data, present).length > 0))
  const base = present ?? (applies ? undefined : data)
  const [users, roles] = [new Map(base?.users), new Map(base?.roles)]
  if (applies) {
    if (!roles.has(root)) roles.set(root, [])
    for (const [name, role] of Object.entries(auth.roles)) roles.set(name, permissionsOf(role))
    for (const [name, user] of usersWithRoot(auth)) {
      const before = users.get(name)
      const stored = data.users.get(name)
      const current = known.current?.has(name) === true ? stored?.hash : undefined
      const hash = before?.hash || (await hashFor(secretOf(known.passwords, name), stored)) || (current ?? '')
      users.set(name, { ...(hash === '' && before), hash, roles: user.roles })
    }
  }
  const own = users.get(root) ?? { roles: [root], hash: '' }
  const login = isOn && known.kept !== undefined ? await loginOfRoot(known, known.kept) : undefined
  if (isOn) users.set(root, login === undefined ? own : { roles: own.roles, hash: await hashFor(login.secret, own) })
  // Raise the auth revision so that etcd rejects earlier tokens, even if the cluster keeps its signing key.
  const revision = Math.max(data.revision, present?.revision ?? 0) + 1_000_000
  return { users: { isOn, revision, users, roles }, ...(login && { login }) }
}

export function secretOf(passwords: Passwords, user: string): Secret | undefined {
  const password = passwords.get(user)
  return password !== undefined && 'secret' in password ? password.secret : undefined
}

/**
 * Chooses root's password for the restored cluster, which needs a login. It is random if no known password is usable.
 */
async function loginOfRoot({ present, passwords }: Knowledge, kept: readonly Secret[]): Promise<Decision['login']> {
  const declared = secretOf(passwords, root)
  const all = declared === undefined ? kept : [...kept, declared]
  const hash = present?.isOn === true ? present.users.get(root)?.hash : undefined
  for (const secret of all) if (!hash || (await matches(secret, hash))) return { secret, isRandom: false }
  // No known password matches, so root's was changed with etcdctl. Use the inventory's, unless that is the replaced
  // one.
  if (declared !== undefined && kept.every((each) => each.reveal() !== declared.reveal()))
    return { secret: declared, isRandom: false }
  return { secret: new Secret(randomBytes(24).toString('base64url')), isRandom: true }
}

async function hashFor(secret: Secret | undefined, stored: StoredUser | undefined): Promise<string> {
  if (secret === undefined) return ''
  return stored !== undefined && (await matches(secret, stored.hash)) ? stored.hash : bcryptOf(secret)
}
