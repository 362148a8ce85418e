import { exitCode, type ExitCode } from '#base/errors.ts'
import { observeMembers } from '#found/observe-members.ts'
import { root } from '#inventory/auth-names.ts'
import type { RoleOptions } from '#inventory/define.ts'
import type { Auth } from '#inventory/model.ts'
import type { CommonOptions } from '#session/options.ts'
import { withSession } from '#session/session.ts'
import { loadColorsFor } from '#ui/colors.ts'
import { table } from '#ui/table.ts'
import { driftOf, type AuthDrift } from './status/drift.ts'
import { compareWithoutAsking } from './status/read.ts'
import { driftLines } from './status/text.ts'
import { roleOptionsOf } from './users/inventory-value.ts'
import { mergedPermissions, permissionText } from './users/permissions.ts'
import { needMemberForAuth, readAuthOn, type CurrentAuth } from './users/read.ts'

/** The output of `auth list --json`: what etcd has, and how the inventory differs if it has `auth`. */
export interface AuthJson extends AuthDrift {
  v: 1
  type: 'auth'
  enabled: boolean
  /** `login` is that of the inventory. etcd does not show whether a user has a password. */
  users: { name: string; login: 'password' | 'certificate' | null; roles: string[] }[]
  /** Without the role root, which may do everything. */
  roles: ({ name: string } & RoleOptions)[]
}

/** Prints etcd's users and roles. Returns exit code 4 if they differ from an inventory with `auth`. */
export function authList(options: CommonOptions): Promise<ExitCode> {
  return withSession({ command: 'auth list', stdout: 'answer' }, options, async (session) => {
    const { cluster, observed } = await observeMembers(session)
    const { auth } = cluster
    const currentAuth = await readAuthOn({ ...session, cluster }, needMemberForAuth(cluster, observed))
    const drift =
      auth === undefined
        ? { differences: [], notChecked: [] }
        : driftOf(await compareWithoutAsking(cluster, auth, currentAuth, await session.state.openPki()))
    const json: AuthJson = {
      v: 1,
      type: 'auth',
      enabled: currentAuth.isOn,
      users: [...currentAuth.users].map(([name, roles]) => ({ name, login: loginOf(auth, name), roles: [...roles] })),
      roles: [...currentAuth.roles].flatMap(([name, all]) => (name === root ? [] : { name, ...roleOptionsOf(all) })),
      ...drift,
    }
    session.answer(`${options.json === true ? JSON.stringify(json) : await textOf(json, currentAuth)}\n`)
    return auth !== undefined && (!currentAuth.isOn || drift.differences.length > 0) ? exitCode.differs : exitCode.done
  })
}

function loginOf(auth: Auth | undefined, name: string): AuthJson['users'][number]['login'] {
  if (auth === undefined) return null
  if (name === root) return auth.root === undefined ? 'certificate' : 'password'
  if (!Object.hasOwn(auth.users, name)) return null
  return auth.users[name]?.password === undefined ? 'certificate' : 'password'
}

async function textOf(json: AuthJson, { roles }: CurrentAuth): Promise<string> {
  const colors = await loadColorsFor('stdout')
  const rightsOf = (role: string): string[] => {
    const all = role === root ? ['everything'] : mergedPermissions(roles.get(role) ?? []).map(permissionText)
    return all.length === 0 ? ['use no key'] : all
  }
  const roleRows = (role: string): string[][] => rightsOf(role).map((may, index) => [index === 0 ? role : '', may])
  const used = new Set(json.users.flatMap((user) => user.roles))
  const unused = json.roles.filter(({ name }) => !used.has(name))
  // The table has one row for each permission. A user or a role is named only in its first row.
  const rows = [
    ...json.users.flatMap(({ name, login, roles: granted }) =>
      (granted.length === 0 ? [['-', 'use no key']] : granted.flatMap(roleRows)).map((row, index) =>
        index === 0 ? [name, login ?? '?', ...row] : ['', '', ...row],
      ),
    ),
    ...unused.flatMap(({ name }) => roleRows(name).map((row, index) => [index === 0 ? '-' : '', '', ...row])),
  ]
  const columns = ['USER', 'LOGIN', 'ROLE', 'MAY'].map((title) => ({ title }))
  const width = process.stdout.isTTY ? { maxWidth: process.stdout.columns } : {}
  const blocks = [
    json.enabled ? 'authentication is on' : colors.yellow('authentication is off: every client may do everything'),
    rows.length === 0 ? 'etcd has no users or roles' : table(columns, rows, { colors, ...width }),
    driftLines(json, colors).join('\n'),
  ]
  return blocks.filter((block) => block !== '').join('\n\n')
}
