import { logsInByCertificate } from '#deployed/login/layout.ts'
import { clientPrograms, type ClientProgram, type ProgramName } from '#etcd/client-programs.ts'
import { isSince } from '#etcd/releases/flags.ts'
import { statusNeedsRoot, statusOpenSince, morePermissionChecksSince } from '#etcd/releases/root-calls.ts'
import { root } from '#inventory/auth-names.ts'
import type { Auth, Cluster } from '#inventory/model.ts'
import { isNamedAfter } from './user-of-client.ts'
import { coversPrefix, permissionsOf } from './users/permissions.ts'

/** How a client program logs in, according to the inventory. */
export interface ClientLogin {
  /** Absent if the inventory has no user for it. */
  user?: string
  /** If false, it logs in with the common name of its certificate instead of a password. */
  hasPassword: boolean
  /** What the program needs and the inventory lacks, as messages with advice. */
  lacks: string[]
}

interface Client {
  program: ProgramName
  /** The name and the common name of its certificate, if it has one. */
  name: string | undefined
  cn: string | undefined
  /** The user that the command line names. */
  user: string | undefined
}

/**
 * Works out how a client program, such as Patroni, logs in to etcd, and what the inventory lacks for that. Returns
 * undefined if the inventory has no `auth`, or if the program uses no keys.
 */
export function clientLogin(cluster: Cluster, client: Client): ClientLogin | undefined {
  const { auth } = cluster
  const { program, name } = client
  const needs = clientPrograms[program]
  if (auth === undefined || needs.login === undefined) return undefined
  // A program logs in only by `certificate`, only by password at etcd's JSON `gateway`, or in `either` way. The common
  // name counts only if the cluster takes certificates as logins.
  const cn = logsInByCertificate(cluster) ? client.cn : undefined
  const byCertificate =
    needs.login === 'certificate' || (needs.login === 'either' && cn !== undefined && client.user === undefined)
  if (byCertificate) {
    if (cn === undefined) return { hasPassword: false, lacks: [noCertificateLogin(cluster, program)] }
    return { user: cn, hasPassword: false, lacks: rightsLacking(cluster, auth, program, needs, cn) }
  }
  const user = client.user ?? userWithPassword(auth, client)
  const lacks = [
    ...(needs.login === 'gateway' && cn !== undefined
      ? [
          `etcd rejects the password of ${program} with a certificate that has a common name: set tls.clients.${name}.cn to false`,
        ]
      : []),
    ...(user === undefined || !hasPassword(auth, user)
      ? [
          `${program} needs a user with a password: add one to auth.users${user === undefined ? ', or name it with --user' : `, or give ${user} one`}`,
        ]
      : rightsLacking(cluster, auth, program, needs, user)),
  ]
  return { ...(user !== undefined && { user }), hasPassword: true, lacks }
}

/**
 * Guesses the user as which a client logs in: one with the name of the client or the program, else root for etcdctl.
 * Otherwise it takes a user with a password, preferring one that is named after the client, and returns undefined if
 * that leaves several.
 */
function userWithPassword(auth: Auth, { program, name }: Client): string | undefined {
  const named = [name, program].find((each) => each !== undefined && Object.hasOwn(auth.users, each))
  if (named !== undefined || program === 'etcdctl') return named ?? root
  const all = Object.keys(auth.users).filter((user) => hasPassword(auth, user))
  const namedAfterClient = all.filter((user) => isNamedAfter(user, name ?? program))
  const [only, ...others] = namedAfterClient.length > 0 ? namedAfterClient : all
  return others.length === 0 ? only : undefined
}

function hasPassword(auth: Auth, user: string): boolean {
  return (user === root ? auth.root : auth.users[user])?.password !== undefined
}

function noCertificateLogin(cluster: Cluster, program: string): string {
  const needed = logsInByCertificate(cluster) ? 'a common name' : "tls.mode 'mutual' and tls.clientCertAuth"
  return `${program} can log in only by its certificate, which needs ${needed}`
}

/** Describes, with advice, each right that the program needs and the inventory does not give to `user`. */
function rightsLacking(
  { version }: Cluster,
  auth: Auth,
  program: string,
  needs: ClientProgram,
  user: string,
): string[] {
  if (user === root) return []
  const roles = Object.hasOwn(auth.users, user) ? auth.users[user]?.roles : undefined
  const { compacts } = needs
  if (roles === undefined)
    return [`${program} logs in as ${user}: add this user to auth.users${compacts ? ", with roles: ['root']" : ''}`]
  if (roles.includes(root)) return []
  if (compacts) {
    const when = isSince(morePermissionChecksSince, version)
      ? ''
      : ` in etcd ${morePermissionChecksSince.join(', ')} and later`
    return [
      `${program} cannot compact the history without the role root${when}, so the database fills up: add 'root' to the roles of ${user}`,
    ]
  }
  const lacks = keysLacking(auth, roles, needs).map(
    ({ access, prefix, why }) => `${program} ${why}, but no role of ${user} has ${access} for '${prefix}'`,
  )
  if (needs.callsStatus && statusNeedsRoot(version))
    lacks.push(
      `${program} asks for the status of members, which needs the role root in etcd ${version}: upgrade to ${statusOpenSince.join(', ')} or later, or add 'root' to the roles of ${user}`,
    )
  return lacks
}

type NeededKeys = NonNullable<ClientProgram['alsoNeeds']>

/** The prefixes that the program needs, and to which these roles do not give enough access. */
function keysLacking(auth: Auth, roles: readonly string[], needs: ClientProgram): NeededKeys[] {
  if (needs.prefix === undefined) return []
  const granted = roles.flatMap((role) => permissionsOf(auth.roles[role] ?? {}))
  const defaultKeys = {
    access: 'readWrite',
    prefix: needs.prefix,
    why: `keeps its keys in ${needs.prefix} by default`,
  } as const
  return [defaultKeys, ...(needs.alsoNeeds ? [needs.alsoNeeds] : [])].filter(({ access, prefix }) => {
    // With `sharesPrefix`, one installation uses only some of the keys below the prefix, so a narrower permission fits.
    const fitting = granted.filter(
      (each) => coversPrefix(each, prefix) || (needs.sharesPrefix === true && isBelow(each.key.toString(), prefix)),
    )
    const canRead = fitting.some((each) => each.access !== 'write')
    const canWrite = fitting.some((each) => each.access !== 'read')
    return !canRead || (access === 'readWrite' && !canWrite)
  })
}

/**
 * Whether a permission's key lies below the prefix. A key with `*` does not count: etcd does not treat that as a
 * wildcard, so such a permission covers none of the program's keys.
 */
function isBelow(key: string, prefix: string): boolean {
  return key.startsWith(prefix) && !key.includes('*')
}
