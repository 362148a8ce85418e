import type { Secret } from '#base/secret.ts'
import type { AuthChange } from '#etcd/kv/auth-changes.ts'
import { accesses, root } from '#inventory/auth-names.ts'
import type { Auth } from '#inventory/model.ts'
import { usersWithRoot, type Password, type Passwords } from './passwords.ts'
import { isSameRange, merged, permissionsOf, permissionText, rangeArguments, type Permission } from './permissions.ts'
import type { FoundAuth } from './read.ts'

/** One request to etcd that brings it closer to the inventory. `args` are for etcdctl, and `call` does the same by etcd's API. */
export type Difference = { what: string; why: string } & (
  | { kind: 'request'; args: string[]; call?: AuthChange }
  /** Needs consent. */
  | { kind: 'deletion'; args: string[]; call: AuthChange; of: 'user' | 'role'; name: string }
  | PasswordChange
)

export interface PasswordChange {
  /** `password-check`: the password may be right already, so this is no drift. */
  kind: 'new-user' | 'password' | 'password-check'
  user: string
  /** Absent: no password is to be known. */
  secret?: Secret
  /** For a user that must be created again. */
  roles: readonly string[]
}

/**
 * Compares etcd with the inventory. Each change makes all clients log in again, so nothing that is right is set again.
 * Permissions are granted before others are revoked, so a client loses no access that it is meant to keep.
 */
export function differencesOf(auth: Auth, found: FoundAuth, passwords: Passwords): Difference[] {
  const roles = Object.entries(auth.roles).map(([name, role]) =>
    ofRole(name, permissionsOf(role), found.roles.get(name)),
  )
  const users = usersWithRoot(auth).map(([name, user]) =>
    ofUser(name, user.roles, found.users.get(name), passwords.get(name) ?? { kind: 'none' }),
  )
  const lacksRoot = !found.users.has(root) && !found.roles.has(root)
  return [
    ...(lacksRoot ? ofRole(root, [], undefined).first : []),
    ...[...roles, ...users].flatMap(({ first }) => first),
    ...[...roles, ...users].flatMap(({ second }) => second),
    ...undeclared('user', found.users, auth.users),
    ...undeclared('role', found.roles, auth.roles),
    ...users.flatMap(({ last }) => last),
  ]
}

export const turnOn: Difference = request('turn authentication on', 'it is off', ['auth', 'enable'])
export const turnOff: Difference = request('turn authentication off', 'requested by this command', ['auth', 'disable'])

interface InOrder {
  first: Difference[]
  second: Difference[]
}

function ofRole(name: string, desired: readonly Permission[], stored: readonly Permission[] | undefined): InOrder {
  const present = merged(stored ?? [])
  const change = (verb: 'grant' | 'revoke', permission: Permission, why: string): Difference => {
    const { flags, keys } = rangeArguments(permission)
    const access = verb === 'grant' ? [permission.access.toLowerCase()] : []
    const what = `${verb === 'grant' ? 'let' : 'no longer let'} the role ${name} ${permissionText(permission)}`
    const method = verb === 'grant' ? 'RoleGrantPermission' : 'RoleRevokePermission'
    const call = {
      method,
      name,
      type: accesses.indexOf(permission.access),
      key: permission.key,
      end: permission.end,
    } as const
    return request(what, why, ['role', `${verb}-permission`, ...flags, '--', name, ...access, ...keys], call)
  }
  const grants = desired.flatMap((permission) => {
    const before = present.find((each) => isSameRange(each, permission))
    if (before === undefined) return change('grant', permission, 'missing')
    if (before.access === permission.access) return []
    const grant = change('grant', permission, `it may ${permissionText(before)}`)
    // Of several permissions that begin at the same key, etcd updates only the first, and adds a second one for the
    // others.
    const isAlone = [...(stored ?? []), ...desired].filter(({ key }) => key.equals(permission.key)).length === 2
    return isAlone ? grant : [change('revoke', before, 'the inventory grants another access'), grant]
  })
  const created =
    stored === undefined
      ? [request(`create the role ${name}`, 'missing', ['role', 'add', '--', name], { method: 'RoleAdd', name })]
      : []
  return {
    first: [...created, ...grants],
    second: present
      .filter((permission) => !desired.some((each) => isSameRange(each, permission)))
      .map((permission) => change('revoke', permission, notDeclared)),
  }
}

function ofUser(
  user: string,
  roles: readonly string[],
  stored: readonly string[] | undefined,
  password: Password,
): InOrder & { last: Difference[] } {
  if (stored === undefined && 'error' in password) return { first: [], second: [], last: [] }
  const about = { user, roles, ...('secret' in password && { secret: password.secret }) }
  const why = password.kind === 'keep' ? 'missing, so it has no password to keep, and gets none' : 'missing'
  const created: Difference = { kind: 'new-user', what: `create the user ${user}`, why, ...about }
  const grants = roles
    .filter((role) => stored?.includes(role) !== true)
    .map((role) =>
      request(`give the role ${role} to ${user}`, 'missing', ['user', 'grant-role', '--', user, role], {
        method: 'UserGrantRole',
        name: user,
        role,
      }),
    )
  // root may do everything already, so its further roles are ignored.
  const surplus = user === root ? [] : (stored ?? []).filter((role) => !roles.includes(role))
  const change = stored === undefined ? undefined : passwordChange(user, password)
  return {
    first: [...(stored === undefined ? [created] : []), ...grants],
    second: surplus.map((role) =>
      request(`take the role ${role} from ${user}`, notDeclared, ['user', 'revoke-role', '--', user, role], {
        method: 'UserRevokeRole',
        name: user,
        role,
      }),
    ),
    last: change === undefined ? [] : [{ ...change, ...about }],
  }
}

function passwordChange(
  user: string,
  { kind }: Password,
): { kind: PasswordChange['kind']; what: string; why: string } | undefined {
  if (kind === 'changed')
    return { kind: 'password', what: `change the password of ${user}`, why: 'it differs from the one that was set' }
  if (kind === 'removed') return { kind: 'password', what: `remove the password of ${user}`, why: notDeclared }
  if (kind !== 'unrecorded') return undefined
  const what = `set the password of ${user}, unless etcd has it already`
  return { kind: 'password-check', what, why: 'pki/ has no record of it for this cluster' }
}

function undeclared(of: 'user' | 'role', found: ReadonlyMap<string, unknown>, declared: object): Difference[] {
  return [...found.keys()]
    .filter((name) => name !== root && !Object.hasOwn(declared, name))
    .map((name) => {
      const args = [of, 'delete', '--', name]
      const call = { method: of === 'user' ? 'UserDelete' : 'RoleDelete', name } as const
      return { kind: 'deletion', what: `delete the ${of} ${name}`, why: notDeclared, args, call, of, name }
    })
}

const notDeclared = 'not in the inventory'

function request(what: string, why: string, args: string[], call?: AuthChange): Difference {
  return { kind: 'request', what, why, args, ...(call && { call }) }
}
