import { usageError } from '#base/errors.ts'
import { adminName } from '#desired/certificate-requests.ts'
import { usableClients } from '#desired/revoked-clients.ts'
import { clientLogin, oldPatroniCaveat, type ClientLogin } from '#features/auth/api.ts'
import { newestClientLeaf } from '#pki/client-files.ts'
import type { LocalSession } from '#session/local-session.ts'
import { passwordPlaceholder, type ClientAccess, type SupportedProgram } from './client-settings.ts'

interface LoginOptions {
  for?: SupportedProgram
  user?: string
}

/** With `--user NAME`, selects the client certificate of the same name, if there is one. */
export function clientOfUser({ store }: Pick<LocalSession, 'store'>, { user }: LoginOptions): { client?: string } {
  return store && user !== undefined && usableClients(store).includes(user) ? { client: user } : {}
}

/**
 * Returns how the program of `--for` logs in to etcd, or undefined if it needs no login. `client` names the certificate
 * that it gets. Throws if `--user` is unknown, or if the program cannot use a password.
 */
export function loginFor(
  { cluster, store }: Pick<LocalSession, 'cluster' | 'store'>,
  { for: program, user }: LoginOptions,
  client: string | undefined,
): ClientLogin | undefined {
  const cn = store && client !== undefined ? newestClientLeaf(store, client)?.certificate.name.cn : undefined
  const login =
    program === undefined || program === 'dns' ? undefined : clientLogin(cluster, { program, name: client, cn, user })
  if (user === undefined) return login
  if (login?.hasPassword !== true)
    throw usageError('--user needs auth in the inventory, and --for with a program that can log in with a password')
  if (user === 'root' || Object.hasOwn(cluster.auth?.users ?? {}, user)) return login
  throw usageError(`auth.users has no user ${user}`)
}

/** The user and password to print in the program's settings. The password is only a placeholder. */
export function accessOf(login: ClientLogin | undefined): Pick<ClientAccess, 'user' | 'password'> {
  const { user, hasPassword = false } = login ?? {}
  return { ...(user !== undefined && { user }), ...(hasPassword && { password: passwordPlaceholder }) }
}

/** Returns the advice about the login. `login.lacks` has the notes on what the inventory still lacks for it. */
export function loginNotes(
  login: ClientLogin | undefined,
  { for: program, user }: LoginOptions,
  client: string | undefined,
): string[] {
  if (user !== undefined && user !== 'root' && client === adminName)
    return [
      `this is the certificate of the admin: do not give it to ${user}, but select another one with --client`,
      ...(login?.lacks ?? []),
    ]
  // etcdctl needs no advice on the password, as it asks for it.
  if (login?.user === undefined || program === 'etcdctl') return login?.lacks ?? []
  const loginAdvice = login.hasPassword
    ? `replace ${passwordPlaceholder} with the password of ${login.user}`
    : `${program} logs in as ${login.user}, the common name of its certificate`
  return [loginAdvice, ...login.lacks, ...(program === 'patroni' ? [oldPatroniCaveat] : [])]
}
