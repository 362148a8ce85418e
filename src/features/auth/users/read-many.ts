import { inParallel } from '#base/in-parallel.ts'
import type { Host } from '#host/host.ts'
import { accesses } from '#inventory/auth-names.ts'
import { openKvOn } from '#session/kv/open.ts'
import type { Permission } from './permissions.ts'

/** Reads all users, all roles or both over one connection. etcd has no request that returns several. */
export async function readUsersAndRoles(
  host: Host,
  access: readonly string[],
  kinds: readonly ('user' | 'role')[],
  signal: AbortSignal,
): Promise<{ users?: Map<string, string[]>; roles?: Map<string, Permission[]> }> {
  const kv = await openKvOn(host, access, signal)
  // Each request is a raft entry, and those that overlap share one fsync.
  const each = async <T>(names: string[], read: (name: string) => Promise<T>): Promise<Map<string, T>> =>
    new Map(await inParallel(names, async (name) => [name, await read(name)] as const, requestsAtOnce))
  const permissionsOf = async (role: string): Promise<Permission[]> =>
    (await kv.permissionsOf(role)).map(({ type, key, end }) => ({ access: accesses[type] ?? accesses[0], key, end }))
  try {
    return {
      ...(kinds.includes('user') && { users: await each(await kv.users(), (user) => kv.rolesOf(user)) }),
      ...(kinds.includes('role') && { roles: await each(await kv.roles(), permissionsOf) }),
    }
  } finally {
    kv.close()
  }
}

/** Far below the 5,000 unapplied entries from which etcd refuses the requests of clients. */
const requestsAtOnce = 256
