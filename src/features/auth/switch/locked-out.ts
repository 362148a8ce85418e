import { logsInByCertificate } from '#deployed/login/layout.ts'
import { prometheusName } from '#desired/client-certificate.ts'
import { isClientRevoked, usableClients } from '#desired/revoked-clients.ts'
import { clientPrograms } from '#etcd/client-programs.ts'
import { root } from '#inventory/auth-names.ts'
import type { Auth, Cluster } from '#inventory/model.ts'
import { usersOfProgram } from '#inventory/program-users.ts'
import { certificateAtClient } from '#pki/certificate-at-client.ts'
import type { PkiStore } from '#pki/store.ts'
import type { Session } from '#session/session.ts'
import { isNamedAfter } from '../user-of-client.ts'
import type { CurrentAuth } from '../users/read.ts'

export interface KnownClient {
  name: string
  /** The common name of the certificate that its machines have. */
  cn: string | undefined
}

/**
 * Lists the clients in `pki/` and in the inventory. For a client with `deliver`, the inventory counts, because that
 * certificate is delivered before authentication is turned on.
 */
export function clientsOf({ tls, deliveries = [] }: Cluster, store: PkiStore | undefined): KnownClient[] {
  if (tls.mode === 'off' || store === undefined) return []
  const declared = new Map(Object.entries(tls.clients))
  return [...new Set([...usableClients(store), ...declared.keys()])]
    .filter((name) => !isClientRevoked(store, { name, kind: 'client' }))
    .map((name) => {
      const leaf = deliveries.some(({ client }) => client === name) ? undefined : certificateAtClient(store, name)
      return { name, cn: leaf === undefined ? declared.get(name)?.cn || undefined : leaf.certificate.name.cn }
    })
}

export function warnOfLockedOut(
  { cluster, emit }: Pick<Session, 'cluster' | 'emit'>,
  auth: Auth,
  clients: readonly KnownClient[],
  currentAuth: CurrentAuth,
): void {
  for (const line of lockedOut(cluster, auth, clients, undeclaredUsers(auth, currentAuth), currentAuth.isOn))
    emit({ type: 'warning', code: 'client-without-login', message: `the client ${line}` })
}

export function undeclaredUsers(auth: Auth, { users }: CurrentAuth): string[] {
  return [...users.keys()].filter((name) => name !== root && !Object.hasOwn(auth.users, name))
}

/** The clients of the inventory, with the certificates that `up` gives them. Prometheus needs no login. */
export function declaredClients({ tls }: Cluster): KnownClient[] {
  const all = tls.mode === 'off' ? [] : Object.entries(tls.clients)
  return all.filter(([name]) => name !== prometheusName).map(([name, { cn }]) => ({ name, cn: cn || undefined }))
}

/**
 * Describes each client that etcd will or may refuse once authentication is on. `undeclared` lists the users in etcd
 * that the inventory does not name. If authentication is on already (`isOn`), a mere possibility is no longer worth a
 * warning.
 */
export function lockedOut(
  cluster: Pick<Cluster, 'tls'>,
  auth: Auth,
  clients: readonly KnownClient[],
  undeclared: readonly string[],
  isOn = false,
): string[] {
  const users = new Map(Object.entries(auth.users))
  const hasPassword = (name: string): boolean => users.get(name)?.password !== undefined
  const withPassword = [...users.keys()].filter(hasPassword)
  return clients.flatMap(({ name, cn }) => {
    const remark = name === prometheusName ? ' (it needs none for the metrics)' : ''
    // This certificate is no login, so the client needs a user with a password.
    if (cn === undefined || !logsInByCertificate(cluster))
      return withPassword.some((user) => isNamedAfter(user, name)) || undeclared.includes(name)
        ? []
        : `${name} has no user${remark}: its certificate is no login, and no user with a password is named after it, such as ${name} or ${name}2`
    // The client has a password, which etcd's JSON gateway rejects together with a common name.
    if (hasPassword(name) || hasPassword(cn))
      return isOn && !usesGateway(auth, [name, cn])
        ? []
        : `${name} cannot use its password at the JSON gateway, as Patroni and APISIX do: its certificate needs cn: false, but has the common name ${cn}`
    // The client logs in as the user in its common name, who must exist and have a role.
    if (cn === root || undeclared.includes(cn)) return []
    const user = users.get(cn)
    if (user === undefined)
      return `${name} has no user${remark}: auth.users lacks ${cn}, the common name of its certificate`
    return user.roles.length === 0 ? `${name} may use no key: its user ${cn} has no role` : []
  })
}

/**
 * Whether these names belong to a program that uses the JSON gateway. Only there does a common name conflict with a
 * password; over gRPC, any certificate works.
 */
function usesGateway(auth: Auth, names: readonly string[]): boolean {
  return Object.values(clientPrograms).some(
    (program) =>
      program.login === 'gateway' &&
      (names.some((name) => program.names.test(name)) ||
        usersOfProgram(auth, program).some(([user]) => names.includes(user))),
  )
}
