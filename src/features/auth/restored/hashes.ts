import type { Secret } from '#base/secret.ts'
import type { AuthStore } from '#etcd/snapshot/auth-store.ts'
import type { FoundAuth } from '../users/read.ts'

/**
 * A placeholder for a hash that etcd's API does not return. Real hashes are read as Latin-1, which lacks this
 * character.
 */
export const unread = '…'

export function withUnreadHashes({ isOn, revision = 0, users, roles }: FoundAuth): AuthStore {
  return {
    isOn,
    revision,
    roles,
    users: new Map([...users].map(([name, own]) => [name, { roles: own, hash: unread }])),
  }
}

/** Hashes a password as etcd does by default. */
export async function bcryptOf(password: Secret): Promise<string> {
  return (await import('bcryptjs')).hash(password.reveal(), 10)
}

/** A hash may come from a host, and one with a cost above 15 could take days. */
export async function matches(password: Secret, hash: string): Promise<boolean> {
  if (!/^\$2[aby]\$(0[4-9]|1[0-5])\$[./A-Za-z\d]{53}$/.test(hash)) return hash === unread
  return (await import('bcryptjs')).compare(password.reveal(), hash)
}
