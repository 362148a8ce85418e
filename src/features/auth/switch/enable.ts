import { DeployError, exitCode, refusedError, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { logsInByCertificate } from '#deployed/login/layout.ts'
import { adminName } from '#desired/certificate-requests.ts'
import { refuse } from '#engine/refuse.ts'
import {
  checkPeerIsolation,
  isPeerIsolationDue,
  preparePeerIsolation,
  provePeerIsolation,
} from '#features/certificates/api.ts'
import { deliver, refuseUndeliverable, type DeliveryOptions } from '#features/delivery/api.ts'
import { root } from '#inventory/auth-names.ts'
import type { Auth } from '#inventory/model.ts'
import { observeHosts } from '#observe/hosts.ts'
import { isHealthy } from '#observe/members.ts'
import { reached } from '#observe/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { watchClients } from '#session/clients/before.ts'
import { confirmRestarts, notConfirmed } from '#session/confirm.ts'
import type { ChangeOptions } from '#session/options.ts'
import { proveThen } from '#session/prove-then.ts'
import { withSession, type Session } from '#session/session.ts'
import { refuseEarly } from '#session/stages/preflight-run.ts'
import { hasRestartsLeft, openMembers, restartWithKey } from '../members.ts'
import { forgetNewCluster } from '../new-cluster.ts'
import { noteAuthState } from '../note-state.ts'
import { warnOfOldPatroni } from '../tokens/old-patroni.ts'
import { keyOf, managesTokens } from '../tokens/token-key.ts'
import { warnOfMixedTokens, warnOfOutdatedTokens } from '../tokens/warnings.ts'
import { applyUsers } from '../users/apply.ts'
import { askingReader, compare, refuseUnusable, type Comparison } from '../users/compare.ts'
import { differencesOf } from '../users/differences.ts'
import { isTyped, type Password, type Passwords } from '../users/passwords.ts'
import { needMemberForAuth, readAuthOn } from '../users/read.ts'
import { clientsOf, undeclaredUsers, warnOfLockedOut } from './locked-out.ts'
import { warnOfRefusedRequests } from './refused-requests.ts'

type EnableOptions = ChangeOptions & DeliveryOptions

/**
 * Prepares the members and the users, and turns authentication on last, in one request. Each part is computed from the
 * hosts and `pki/`, and every state in between is one in which all other commands work. So this needs no operation
 * record: the same command resumes it.
 */
export function authEnable(options: EnableOptions): Promise<ExitCode> {
  return withSession({ command: 'auth enable' }, options, async (whole) => {
    const members = await openMembers(whole)
    const { session, observed, auth, store, token } = members
    const { cluster, emit } = session
    await refuseEarly(session, observed, { recorded: await session.state.record.read() })
    const member = needMemberForAuth(cluster, observed)
    const found = await readAuthOn(session, member)
    const comparison = await compare(auth, found, store, askingReader(session))
    refuseUnusable(comparison.unusable)
    const peerProblems = checkPeerIsolation(cluster, store)
    refuse(session, peerProblems)
    refuseOtherAdmin(session, store)
    await refuseUndeliverable(session, options)

    const needsKey = managesTokens(cluster) && keyOf(cluster, store, token, observed) === undefined
    const restarts = needsKey || isPeerIsolationDue(cluster, store) || (await hasRestartsLeft(members))
    const passwords = found.isOn ? toBeTried(auth, comparison.passwords) : comparison.passwords
    const allowed = differencesOf(auth, found, passwords).filter(({ kind }) => kind !== 'deletion')
    const hasWork = !found.isOn || restarts || allowed.length > 0
    if (hasWork) await session.sharing?.provePassphrase()
    if (managesTokens(cluster) && (needsKey || !found.isOn)) await warnOfOldPatroni(session, member.name, 'tokens')
    else if (found.isOn) await warnOfOutdatedTokens(session, member, { observed, found }, comparison.differences)
    if (!found.isOn) await confirmSwitch(session, auth, store, comparison, restarts)
    else if (managesTokens(cluster)) warnOfMixedTokens(session, observed)
    if (restarts) await confirmRestarts(session, options, 'for authentication', observed)

    await preparePeerIsolation(session, options)
    const after = await restartWithKey(members, options, needsKey ? 'new key' : 'same key')
    // A client must have its certificate without a common name before the gateway asks for a login.
    await deliver(session, options, 'all', suggest`auth enable`)
    const wishes = { auth, passwords, allowed, turnsOn: true, observed: after }
    if (hasWork) await applyUsers(session, options, needMemberForAuth(cluster, after), wishes)
    else await noteAuthState(store, { isOn: true })
    await forgetNewCluster(store)
    const prove = async (): Promise<void> => {
      await proveLogins(session)
      if (cluster.tls.mode !== 'off' && peerProblems.length === 0) await provePeerIsolation(session)
      emit({ type: 'note', message: `authentication is on; to see who may do what: ${suggest`auth list`}` })
    }
    const refusesClients = await proveThen(
      session,
      prove,
      async () => !found.isOn && warnOfRefusedRequests(session, store),
    )
    return refusesClients ? exitCode.differs : exitCode.done
  })
}

/**
 * Chooses the passwords to test by a login, because no hash shows that a password was changed with etcdctl. Typed
 * passwords are left to `up`, which asks before it sets one.
 */
function toBeTried(auth: Auth, passwords: Passwords): Passwords {
  return new Map(
    [...passwords].map(([user, password]): [string, Password] => {
      if (password.kind === 'same') return [user, { ...password, kind: 'unrecorded' }]
      return [user, 'secret' in password && isTyped(auth, user) ? { ...password, kind: 'same' } : password]
    }),
  )
}

/** Lists all that is known about the clients, and asks. */
async function confirmSwitch(
  session: Session,
  auth: Auth,
  store: PkiStore,
  { found }: Comparison,
  restarts: boolean,
): Promise<void> {
  const { cluster, emit, ask } = session
  const others = undeclaredUsers(auth, found)
  const clients = clientsOf(cluster, store)
  warnOfLockedOut(session, auth, clients, found)
  for (const { name } of clients.filter(({ cn }) => cn === root && logsInByCertificate(cluster)))
    emit({
      type: 'warning',
      message: `the client ${name} may still do everything: its certificate has the common name root`,
    })
  if (others.length > 0)
    emit({
      type: 'warning',
      message: `etcd has users that the inventory does not name, and they keep their roles: ${others.join(', ')}`,
      next: [`add them to auth.users, or delete them with: ${suggest`up`}`],
    })
  await watchClients(session, {
    what: 'etcd will demand a login',
    fix: ['give each client a user, and the password or the certificate of that user'],
  })
  const question = `${restarts ? 'The members restart one at a time. Then' : 'Afterwards'} etcd refuses every client without a login. Turn authentication on?`
  if (!(await ask.confirm(question, '--yes'))) throw notConfirmed()
}

/** The certificate of an adopted cluster may name a user that does not exist. */
function refuseOtherAdmin({ cluster }: Session, store: PkiStore): void {
  const cn = store.leaf(adminName, 'client')?.certificate.name.cn
  if (!logsInByCertificate(cluster) || cn === root) return
  throw refusedError({
    message: `etcd-deploy would lock itself out: the certificate of etcdctl on the hosts does not have the common name root`,
    next: `issue a new one first: ${suggest`rotate-certs`}`,
  })
}

async function proveLogins(session: Session): Promise<void> {
  const observed = await observeHosts(session)
  const failing = session.cluster.nodes.filter(({ name }) => !isHealthy(reached(observed, name)))
  if (failing.length === 0) return
  throw new DeployError({
    message: 'authentication is on, but not every member is healthy',
    host: failing.map(({ name }) => name).join(', '),
    tried: 'read a key as root',
    answered: reached(observed, failing[0]?.name ?? '')?.etcd?.trouble,
    next: [`see why: ${suggest`status`}`, `to go back: ${suggest`auth disable`}`],
  })
}
