import type { AuthChange } from '#etcd/kv/auth-changes.ts'
import { accesses } from '#inventory/auth-names.ts'
import { rangeArguments } from './permissions.ts'

/** A change that has no password. Passwords never appear in arguments. */
export type PlainChange = Exclude<AuthChange, { password: unknown }>

/** Returns the arguments with which etcdctl makes this request. */
export function etcdctlArguments(change: PlainChange): string[] {
  const { name } = change
  switch (change.method) {
    case 'RoleAdd':
      return ['role', 'add', '--', name]
    case 'RoleDelete':
      return ['role', 'delete', '--', name]
    case 'UserDelete':
      return ['user', 'delete', '--', name]
    case 'UserGrantRole':
      return ['user', 'grant-role', '--', name, change.role]
    case 'UserRevokeRole':
      return ['user', 'revoke-role', '--', name, change.role]
    case 'RoleGrantPermission': {
      const { flags, keys } = rangeArguments(change)
      return ['role', 'grant-permission', ...flags, '--', name, accesses[change.type]?.toLowerCase() ?? '', ...keys]
    }
    case 'RoleRevokePermission': {
      const { flags, keys } = rangeArguments(change)
      return ['role', 'revoke-permission', ...flags, '--', name, ...keys]
    }
  }
}
