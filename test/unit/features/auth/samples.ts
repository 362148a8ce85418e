import type { FoundAuth } from '../../../../src/features/auth/users/read.ts'
import { permissionsOf } from '../../../../src/features/auth/users/permissions.ts'
import type { AuthOptions, RoleOptions } from '../../../../src/inventory/define.ts'
import type { Auth } from '../../../../src/inventory/model.ts'
import { minimal, resolved } from '../../inventory/samples.ts'

export function authOf(options: AuthOptions): Auth {
  const { auth } = resolved(minimal({ auth: options }))
  if (auth === undefined) throw new Error('the inventory has no auth')
  return auth
}

/** An etcd with the user root, and these. */
export function foundWith(roles: Record<string, RoleOptions> = {}, users: Record<string, string[]> = {}): FoundAuth {
  return {
    isOn: true,
    clusterId: '1',
    users: new Map(Object.entries({ root: ['root'], ...users })),
    roles: new Map(Object.entries(roles).map(([name, role]) => [name, permissionsOf(role)])),
  }
}
