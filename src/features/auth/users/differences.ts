import type { Secret } from '#base/secret.ts'
import type { AuthChange } from '#etcd/kv/auth-changes.ts'
import { accesses, root } from '#inventory/auth-names.ts'
import type { Auth } from '#inventory/model.ts'
import { etcdctlArguments, type PlainChange } from './etcdctl-arguments.ts'
import { usersWithRoot, type Password, type Passwords } from './passwords.ts'
import { isSameRange, mergedPermissions, permissionsOf, permissionText, type Permission } from './permissions.ts'
import type { CurrentAuth } from './read.ts'

/**
 * One request to etcd that brings it closer to the inventory. `args` are for etcdctl, and `call` is the same for etcd's
 * API.
 */
export type AuthDifference = { what: string; why: string } & (
  | { kind: 'request'; args: string[]; call?: AuthChange }
  /** Needs consent. */
  | { kind: 'deletion'; args: string[]; call: AuthChange; of: 'user' | 'role'; name: string }
  | PasswordChange
)

/** Creates a user, or sets the password of an existing one. */
export interface PasswordChange {
  /** `password-check` sets the password unless etcd has it already, so it is not known to be a real difference. */
  kind: 'new-user' | 'password' | 'password-check'
  user: string
  /** Absent if the user gets no password that anybody knows. */
  secret?: Secret
  /** The user's roles, in case it must be deleted and created again. */
  roles: readonly string[]
}

/**
 * Compares etcd with the inventory. Each change makes all clients log in again, so nothing that is right is set again.
 * Permissions are granted before others are revoked, so a client loses no access that it is meant to keep.
 */
export function authDifferences(auth: Auth, currentAuth: CurrentAuth, passwords: Passwords): AuthDifference[] {
  const roles = Object.entries(auth.roles).map(([name, role]) =>
    roleChanges(name, permissionsOf(role), currentAuth.roles.get(name)),
  )
  const users = usersWithRoot(auth).map(([name, user]) =>
    userChanges(name, user.roles, currentAuth.users.get(name), passwords.get(name) ?? { kind: 'none' }),
  )
  const lacksRoot = !currentAuth.users.has(root) && !currentAuth.roles.has(root)
  return [
    ...(lacksRoot ? roleChanges(root, [], undefined).granting : []),
    ...[...roles, ...users].flatMap(({ granting }) => granting),
    ...[...roles, ...users].flatMap(({ revoking }) => revoking),
    ...deletionsOfUndeclared('user', currentAuth.users, auth.users),
    ...deletionsOfUndeclared('role', currentAuth.roles, auth.roles),
    ...users.flatMap(({ passwordChanges }) => passwordChanges),
  ]
}

export const turnOn: AuthDifference = {
  kind: 'request',
  what: 'turn authentication on',
  why: 'it is off',
  args: ['auth', 'enable'],
}
export const turnOff: AuthDifference = {
  kind: 'request',
  what: 'turn authentication off',
  why: 'requested by this command',
  args: ['auth', 'disable'],
}

/** The changes of one user or role, split into those that add access and those that take it away. */
interface OrderedChanges {
  granting: AuthDifference[]
  revoking: AuthDifference[]
}

/** `stored` has the permissions in etcd, and is undefined if the role does not exist. */
function roleChanges(
  name: string,
  desired: readonly Permission[],
  stored: readonly Permission[] | undefined,
): OrderedChanges {
  const storedByRange = mergedPermissions(stored ?? [])
  const change = (verb: 'grant' | 'revoke', permission: Permission, why: string): AuthDifference => {
    const what = `${verb === 'grant' ? 'let' : 'no longer let'} the role ${name} ${permissionText(permission)}`
    const method = verb === 'grant' ? 'RoleGrantPermission' : 'RoleRevokePermission'
    const { access, key, end } = permission
    return request(what, why, { method, name, type: accesses.indexOf(access), key, end })
  }
  const grants = desired.flatMap((permission) => {
    const before = storedByRange.find((each) => isSameRange(each, permission))
    if (before === undefined) return change('grant', permission, 'missing')
    if (before.access === permission.access) return []
    const grant = change('grant', permission, `it may ${permissionText(before)}`)
    // Of several permissions that begin at the same key, etcd updates only the first, and adds a second one for the
    // others. So a grant is enough only if just two begin at this key: the stored one and the desired one.
    const isOnlyOneAtKey = [...(stored ?? []), ...desired].filter(({ key }) => key.equals(permission.key)).length === 2
    return isOnlyOneAtKey ? grant : [change('revoke', before, 'the inventory grants another access'), grant]
  })
  const created =
    stored === undefined ? [request(`create the role ${name}`, 'missing', { method: 'RoleAdd', name })] : []
  return {
    granting: [...created, ...grants],
    revoking: storedByRange
      .filter((permission) => !desired.some((each) => isSameRange(each, permission)))
      .map((permission) => change('revoke', permission, notDeclared)),
  }
}

/** `storedRoles` has the roles in etcd, and is undefined if the user does not exist. */
function userChanges(
  user: string,
  roles: readonly string[],
  storedRoles: readonly string[] | undefined,
  password: Password,
): OrderedChanges & { passwordChanges: AuthDifference[] } {
  // A new user cannot be created while its password is unusable.
  if (storedRoles === undefined && 'error' in password) return { granting: [], revoking: [], passwordChanges: [] }
  const passwordFacts = { user, roles, ...('secret' in password && { secret: password.secret }) }
  const why = password.kind === 'keep' ? 'missing, so it has no password to keep, and gets none' : 'missing'
  const created: AuthDifference = { kind: 'new-user', what: `create the user ${user}`, why, ...passwordFacts }
  const grants = roles
    .filter((role) => storedRoles?.includes(role) !== true)
    .map((role) =>
      request(`give the role ${role} to ${user}`, 'missing', { method: 'UserGrantRole', name: user, role }),
    )
  // root may do everything already, so its further roles are ignored.
  const surplus = user === root ? [] : (storedRoles ?? []).filter((role) => !roles.includes(role))
  const change = storedRoles === undefined ? undefined : passwordChange(user, password)
  return {
    granting: [...(storedRoles === undefined ? [created] : []), ...grants],
    revoking: surplus.map((role) =>
      request(`take the role ${role} from ${user}`, notDeclared, { method: 'UserRevokeRole', name: user, role }),
    ),
    passwordChanges: change === undefined ? [] : [{ ...change, ...passwordFacts }],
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

function deletionsOfUndeclared(
  kind: 'user' | 'role',
  existing: ReadonlyMap<string, unknown>,
  declared: object,
): AuthDifference[] {
  return [...existing.keys()]
    .filter((name) => name !== root && !Object.hasOwn(declared, name))
    .map((name) => {
      const call = { method: kind === 'user' ? 'UserDelete' : 'RoleDelete', name } as const
      const args = etcdctlArguments(call)
      return { kind: 'deletion', what: `delete the ${kind} ${name}`, why: notDeclared, args, call, of: kind, name }
    })
}

const notDeclared = 'not in the inventory'

function request(what: string, why: string, call: PlainChange): AuthDifference {
  return { kind: 'request', what, why, args: etcdctlArguments(call), call }
}
