import { nearest } from '#base/nearest.ts'
import { accesses, root } from '../auth-names.ts'
import type { AuthOptions, Inventory } from '../define.ts'
import { pathText, type InventoryProblem } from '../mistakes/describe.ts'
import { quoted } from '../network/address.ts'
import type { Partly } from '../partly.ts'

/** Checks the inventory's `auth`: users and roles must fit each other, and etcd-deploy must be able to log in. */
export function authRuleProblems(inventory: Partly<Inventory>): InventoryProblem[] {
  const { auth } = inventory
  if (auth === undefined) return []
  return [...rootProblems(inventory), ...Object.keys(auth.users ?? {}).flatMap((name) => userProblems(auth, name))]
}

export function authRuleWarnings(inventory: Partly<Inventory>): string[] {
  const { auth, tls } = inventory
  if (auth === undefined) return []
  const withoutPassword = Object.entries(auth.users ?? {}).filter(([, user]) => user?.password === undefined)
  return [
    ...(tls?.mode === 'off'
      ? [
          'auth: with tls.mode off, roles isolate nothing: everybody who reaches the peer port can read and change all keys, and passwords cross the network unencrypted',
        ]
      : []),
    ...(logsInByCertificate(inventory) ? [] : withoutPassword).map(
      ([name]) =>
        `${pathText(['auth', 'users', name])} cannot log in: it has no password, and ${whyNoCertificateLogin(inventory)}`,
    ),
    ...(auth.tokenTtl !== undefined && ignoresTokenTtl(inventory)
      ? ['auth.tokenTtl has no effect with auth-token in settings, or with etcd 3.3']
      : []),
    ...prefixWarnings(auth),
  ]
}

function ignoresTokenTtl({ version, settings, nodes = {} }: Partly<Inventory>): boolean {
  const all = [settings, ...Object.values(nodes).map((node) => node?.settings)]
  return /^v?3\.3\./.test(version ?? '') || all.some((each) => each?.['auth-token'] !== undefined)
}

function logsInByCertificate({ tls }: Partly<Inventory>): boolean {
  return (tls?.mode ?? 'mutual') === 'mutual' && tls?.clientCertAuth !== false
}

function whyNoCertificateLogin({ tls }: Partly<Inventory>): string {
  const setting = (tls?.mode ?? 'mutual') === 'mutual' ? 'tls.clientCertAuth false' : `tls.mode ${tls?.mode}`
  return `with ${setting}, no certificate is a login`
}

function rootProblems(inventory: Partly<Inventory>): InventoryProblem[] {
  const { auth = {} } = inventory
  const problems: InventoryProblem[] = []
  if (auth.root === undefined && !logsInByCertificate(inventory))
    problems.push({
      path: ['auth'],
      reason: `etcd-deploy needs the password of root: ${whyNoCertificateLogin(inventory)}`,
      next: "add root: { password: { env: 'ETCD_ROOT_PASSWORD' } }",
    })
  if (Object.hasOwn(auth.users ?? {}, root))
    problems.push({
      path: ['auth', 'users', root],
      reason: 'etcd-deploy creates this user itself',
      next: 'set its password as auth.root.password',
    })
  if (Object.hasOwn(auth.roles ?? {}, root))
    problems.push({
      path: ['auth', 'roles', root],
      reason: 'this role is built into etcd, and may do everything',
      next: "remove it here; a user can have it nevertheless: roles: ['root']",
    })
  return problems
}

function userProblems({ roles = {}, users = {} }: Partly<AuthOptions>, name: string): InventoryProblem[] {
  const { roles: granted = [], password } = users[name] ?? {}
  const problems = granted.flatMap((role, index): InventoryProblem[] => {
    if (role === undefined || role === root || Object.hasOwn(roles, role)) return []
    const meant = nearest(role, [root, ...Object.keys(roles)])
    const reason = `${quoted(role)} is not in auth.roles${meant === undefined ? '' : `; did you mean ${meant}?`}`
    return [{ path: ['auth', 'users', name, 'roles', index], reason }]
  })
  if (name.includes(':') && password !== undefined && password !== 'keep')
    problems.push({
      path: ['auth', 'users', name, 'password'],
      reason: 'a user with a password cannot have ":" in its name: clients write a login as NAME:PASSWORD',
    })
  return problems
}

/**
 * Warns of two mistakes in a role's prefixes: `/app` also covers `/app2/`, and `/app/*` does not cover `/app/x`. They
 * are no errors, because a cluster that was taken over from another tool may have such roles.
 */
function prefixWarnings({ roles = {} }: Partly<AuthOptions>): string[] {
  const grants = Object.entries(roles).flatMap(([role, granted]) => {
    const all = accesses.flatMap((access) => granted?.[access] ?? [])
    return [...new Set(all.filter((keys) => typeof keys === 'string'))].map((prefix) => ({ role, prefix }))
  })
  const grantsByPrefix = Map.groupBy(grants, ({ prefix }) => prefix)
  const sorted = [...grantsByPrefix.keys()].toSorted()
  const positions = new Map(sorted.map((prefix, index) => [prefix, index]))
  // Finds a grant of another role whose prefix begins with this one. In sorted order, those follow it directly.
  const firstCoveredGrant = (prefix: string, role: string): (typeof grants)[number] | undefined => {
    for (let index = (positions.get(prefix) ?? 0) + 1; sorted[index]?.startsWith(prefix) === true; index++) {
      const other = grantsByPrefix.get(sorted[index] ?? '')?.find((each) => each.role !== role)
      if (other !== undefined) return other
    }
    return undefined
  }
  return grants.flatMap(({ role, prefix }) => {
    if (prefix.includes('*'))
      return `${pathText(['auth', 'roles', role])}: etcd has no wildcards, so ${quoted(prefix)} covers only keys that contain this star: write ${quoted(prefix.slice(0, prefix.indexOf('*')))}`
    if (prefix === '' || prefix.endsWith('/')) return []
    const other = firstCoveredGrant(prefix, role)
    if (other === undefined) return []
    return `${pathText(['auth', 'roles', role])}: the prefix ${quoted(prefix)} has no final slash, so it also covers ${quoted(other.prefix)} of the role ${other.role}`
  })
}
