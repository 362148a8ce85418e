import type { Secret } from '#base/secret.ts'
import type { AuthStore } from '#etcd/snapshot/auth-store.ts'
import type { CurrentAuth } from '../users/read.ts'

/**
 * A placeholder for a hash that etcd's API does not return. Real hashes are read as Latin-1, which lacks this
 * character.
 */
export const unreadHash = '…'

export function withUnreadHashes({ isOn, revision = 0, users, roles }: CurrentAuth): AuthStore {
  return {
    isOn,
    revision,
    roles,
    users: new Map([...users].map(([name, storedUser]) => [name, { roles: storedUser, hash: unreadHash }])),
  }
}

/** Hashes a password as etcd does by default, once for each user in a run. */
export async function bcryptHash(user: string, password: Secret): Promise<string> {
  const { made, verdicts } = knownAbout(password)
  const hash = made.get(user) ?? (await (await import('bcryptjs')).hash(password.reveal(), 10))
  made.set(user, hash)
  verdicts.set(hash, true)
  return hash
}

/**
 * Whether the password fits the hash. A hash may come from a host, so a cost above 15, which could take days, never
 * fits. The placeholder `unreadHash` fits any password.
 */
export async function matches(password: Secret, hash: string): Promise<boolean> {
  if (!/^\$2[aby]\$(0[4-9]|1[0-5])\$[./A-Za-z\d]{53}$/.test(hash)) return hash === unreadHash
  const { verdicts } = knownAbout(password)
  const fits = verdicts.get(hash) ?? (await (await import('bcryptjs')).compare(password.reveal(), hash))
  verdicts.set(hash, fits)
  return fits
}

/** A restore looks at each password up to five times, and bcrypt takes a tenth of a second. */
interface Known {
  /** The new hashes, by user: equal ones would show that users share a password. */
  made: Map<string, string>
  /** Whether the password fits, by hash. */
  verdicts: Map<string, boolean>
}

const known = new WeakMap<Secret, Known>()

function knownAbout(password: Secret): Known {
  return known.getOrInsertComputed(password, () => ({ made: new Map(), verdicts: new Map() }))
}
