import type { Secret } from '#base/secret.ts'
import type { Field } from './protobuf.ts'

/** One request that changes a user or a role. `type`: 0 to read, 1 to write, 2 for both. */
export type AuthChange =
  | { method: 'RoleAdd' | 'RoleDelete' | 'UserDelete'; name: string }
  /** etcd 3.3 has no users without a password: it would accept the empty one. */
  | { method: 'UserAdd'; name: string; password: Secret }
  | { method: 'UserChangePassword'; name: string; password: Secret }
  | { method: 'UserGrantRole' | 'UserRevokeRole'; name: string; role: string }
  | { method: 'RoleGrantPermission' | 'RoleRevokePermission'; name: string; type: number; key: Buffer; end: Buffer }

export function authRequest(change: AuthChange): Field[] {
  const name: Field = [1, Buffer.from(change.name)]
  // oxfmt-ignore
  switch (change.method) {
    case 'UserAdd':
      // etcd 3.4.0 to 3.4.3 drop a password that comes without options.
      return [name, [2, Buffer.from(change.password.reveal())], [3, []]]
    case 'UserChangePassword':
      return [name, [2, Buffer.from(change.password.reveal())]]
    case 'UserGrantRole':
    case 'UserRevokeRole':
      return [name, [2, Buffer.from(change.role)]]
    case 'RoleGrantPermission':
      return [name, [2, [[1, change.type], [2, change.key], [3, change.end]]]]
    case 'RoleRevokePermission':
      return [name, [2, change.key], [3, change.end]]
    default:
      return [name]
  }
}
