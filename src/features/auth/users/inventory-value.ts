import { authNameProblem, root } from '#inventory/auth-names.ts'
import type { RoleOptions, UserOptions } from '#inventory/define.ts'
import {
  isRangeWritableAsText,
  rangeAsKeys,
  mergedPermissions,
  permissionText,
  type Permission,
} from './permissions.ts'
import type { CurrentAuth } from './read.ts'

export interface CurrentAuthOptions {
  roles: Record<string, RoleOptions>
  users: Record<string, UserOptions>
  /** Describes the users, roles and permissions that an inventory cannot express. */
  unwritable: string[]
}

/** Returns the users and roles of etcd as values of the inventory, with which `up` changes none of them. */
export function authOptionsOf(currentAuth: Pick<CurrentAuth, 'users' | 'roles'>): CurrentAuthOptions {
  const isWritable = ([name]: readonly [string, unknown]): boolean =>
    name !== root && authNameProblem(name) === undefined
  const roles = [...currentAuth.roles].filter(isWritable)
  const known = new Set([root, ...roles.map(([name]) => name)])
  const names = [...currentAuth.users.keys(), ...currentAuth.roles.keys()]
  return {
    roles: Object.fromEntries(roles.map(([name, all]) => [name, roleOptionsOf(all.filter(isRangeWritableAsText))])),
    users: Object.fromEntries(
      [...currentAuth.users]
        .filter(isWritable)
        .map(([name, granted]) => [name, { roles: granted.filter((role) => known.has(role)), password: 'keep' }]),
    ),
    unwritable: [
      ...names.filter((name) => authNameProblem(name) !== undefined).map((name) => `the name ${JSON.stringify(name)}`),
      ...roles.flatMap(([name, all]) =>
        all
          .filter((permission) => !isRangeWritableAsText(permission))
          .map((permission) => `the permission of the role ${name} to ${permissionText(permission)}`),
      ),
    ],
  }
}

export function roleOptionsOf(permissions: readonly Permission[]): RoleOptions {
  const byAccess = Map.groupBy(mergedPermissions(permissions), ({ access }) => access)
  return Object.fromEntries([...byAccess].map(([access, granted]) => [access, granted.map(rangeAsKeys)]))
}
