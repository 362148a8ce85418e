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

/** Hashes a password as etcd does by default. */
export async function bcryptHash(password: Secret): Promise<string> {
  return (await import('bcryptjs')).hash(password.reveal(), 10)
}

/**
 * Whether the password fits the hash. A hash may come from a host, so a cost above 15, which could take days, never
 * fits. The placeholder `unreadHash` fits any password.
 */
export async function matches(password: Secret, hash: string): Promise<boolean> {
  if (!/^\$2[aby]\$(0[4-9]|1[0-5])\$[./A-Za-z\d]{53}$/.test(hash)) return hash === unreadHash
  return (await import('bcryptjs')).compare(password.reveal(), hash)
}
