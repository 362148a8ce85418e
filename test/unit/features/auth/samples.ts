import { permissionsOf } from '#features/auth/users/permissions.ts'
import type { CurrentAuth } from '#features/auth/users/read.ts'
import type { AuthOptions, RoleOptions } from '#inventory/define.ts'
import type { Auth } from '#inventory/model.ts'
import { minimal, resolved } from '../../inventory/samples.ts'

export function authOf(options: AuthOptions): Auth {
  const { auth } = resolved(minimal({ auth: options }))
  if (auth === undefined) throw new Error('the inventory has no auth')
  return auth
}

/** An etcd with the user root, and these. */
export function authWith(roles: Record<string, RoleOptions> = {}, users: Record<string, string[]> = {}): CurrentAuth {
  return {
    isOn: true,
    clusterId: '1',
    users: new Map(Object.entries({ root: ['root'], ...users })),
    roles: new Map(Object.entries(roles).map(([name, role]) => [name, permissionsOf(role)])),
  }
}
