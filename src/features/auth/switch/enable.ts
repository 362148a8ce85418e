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
import { deliver, refuseUndeliverableIfNeeded, type DeliveryOptions } from '#features/delivery/api.ts'
import { root } from '#inventory/auth-names.ts'
import type { Auth } from '#inventory/model.ts'
import { holdsIn } from '#observe/holds.ts'
import { observeHosts } from '#observe/hosts.ts'
import { isHealthy } from '#observe/members.ts'
import { reached } from '#observe/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { checkNoneHeld } from '#preflight/holds.ts'
import { watchClients } from '#session/clients/before.ts'
import { confirmRestarts, notConfirmed } from '#session/confirm.ts'
import type { ChangeOptions } from '#session/options.ts'
import { checkThenAlways } from '#session/prove-then.ts'
import { withSession, type Session } from '#session/session.ts'
import { refuseEarly } from '#session/stages/preflight-run.ts'
import { warnOfMemberUsers } from '../member-users.ts'
import { hasRestartsLeft, openMembers, restartWithKey } from '../members.ts'
import { forgetNewCluster } from '../new-cluster.ts'
import { noteAuthState } from '../note-state.ts'
import { warnOfOldPatroni } from '../tokens/old-patroni.ts'
import { tokenKeyInPki, managesTokens } from '../tokens/token-key.ts'
import { warnOfMixedTokens, warnOfOutdatedTokens } from '../tokens/warnings.ts'
import { applyUsers } from '../users/apply.ts'
import { applyAndWatchClients } from '../users/clients.ts'
import { askingReader, compare, refuseUnusable, type AuthComparison } from '../users/compare.ts'
import { confirmAuthChanges } from '../users/consent.ts'
import { authDifferences } from '../users/differences.ts'
import { isPasswordPrompted, type Password, type Passwords } from '../users/passwords.ts'
import { needMemberForAuth, readAuthOn } from '../users/read.ts'
import { clientsOf, undeclaredUsers, warnOfLockedOut } from './locked-out.ts'
import { warnOfRefusedRequests } from './refused-requests.ts'

type EnableOptions = ChangeOptions & DeliveryOptions

/**
 * Runs `auth enable`: prepares the members and the users, and turns authentication on last, in one request. If it is on
 * already, only what is missing is done. Each part is computed from the hosts and `pki/`, and all other commands work
 * in every state in between. So this needs no operation record: the same command resumes it.
 */
export function authEnable(options: EnableOptions): Promise<ExitCode> {
  return withSession({ command: 'auth enable' }, options, async (fullSession) => {
    // Compare etcd with the inventory, and refuse before anything changes.
    const opened = await openMembers(fullSession)
    const { session, observed, auth, store, token } = opened
    const { cluster, emit } = session
    await refuseEarly(session, observed, { recorded: await session.state.record.read() })
    const member = needMemberForAuth(cluster, observed)
    const currentAuth = await readAuthOn(session, member)
    const comparison = await compare(auth, currentAuth, store, askingReader(session))
    refuseUnusable(comparison.unusable)
    if (isPeerIsolationDue(cluster, store)) refuse(session, checkNoneHeld(cluster, observed, 'auth enable'))
    const peerProblems = checkPeerIsolation(cluster, store)
    refuse(session, peerProblems)
    refuseOtherAdmin(session, store)
    await refuseUndeliverableIfNeeded(session, options)

    // Work out what is left to do. The token key signs the login tokens (JWT) of all members.
    const needsTokenKey = managesTokens(cluster) && tokenKeyInPki(cluster, store, token, observed) === undefined
    const needsRestarts = needsTokenKey || isPeerIsolationDue(cluster, store) || (await hasRestartsLeft(opened))
    const passwords = currentAuth.isOn ? passwordsToTest(auth, comparison.passwords) : comparison.passwords
    const differences = authDifferences(auth, currentAuth, passwords).filter(({ kind }) => kind !== 'deletion')
    const hasWork = !currentAuth.isOn || needsRestarts || differences.length > 0
    // If controllers share their state, check its passphrase now. Then warn, and ask for consent.
    if (hasWork) await session.sharing?.provePassphrase()
    if (managesTokens(cluster) && (needsTokenKey || !currentAuth.isOn))
      await warnOfOldPatroni(session, member.name, 'tokens')
    else if (currentAuth.isOn)
      await warnOfOutdatedTokens(session, member, { observed, currentAuth }, comparison.differences)
    // Warn of users that are named like a member's certificate, as any client can act as them at the JSON gateway.
    const hasMemberUsers = warnOfMemberUsers(session, observed, currentAuth.users.keys())
    const proposal = { auth, currentAuth, differences, node: member, observed }
    const consent = currentAuth.isOn ? await confirmAuthChanges(session, proposal) : undefined
    if (!currentAuth.isOn) await confirmSwitch(session, auth, store, comparison, needsRestarts)
    else if (managesTokens(cluster)) warnOfMixedTokens(session, observed)
    if (needsRestarts) await confirmRestarts(session, options, 'for authentication', observed)

    // etcd checks no roles at the peer port, so close it to clients. Then restart the members that need it.
    await preparePeerIsolation(session, options)
    const afterRestarts = await restartWithKey(opened, options, needsTokenKey ? 'new key' : 'same key')
    // With authentication on, the JSON gateway rejects certificates with a common name. So the clients get their new
    // certificates first.
    await deliver(session, options, 'all', suggest`auth enable`)
    const desiredUsers = {
      auth,
      passwords,
      allowed: consent?.allowed ?? differences,
      turnsOn: true,
      observed: afterRestarts,
    }
    const applyAndTurnOn = (): Promise<void> =>
      hasWork
        ? applyUsers(session, options, needMemberForAuth(cluster, afterRestarts), desiredUsers)
        : noteAuthState(store, { isOn: true })
    // Change the users and turn authentication on. If that may lock clients out, watch them meanwhile.
    const mayLockOut = consent !== undefined && (consent.endsLoginOf.length > 0 || consent.takesAccess)
    if (!mayLockOut) await applyAndTurnOn()
    const hasLockedOutClients = mayLockOut && (await applyAndWatchClients(session, consent, applyAndTurnOn))
    await forgetNewCluster(store)
    // Verify the result. `checkThenAlways` also looks for refused clients if the verification fails.
    const prove = async (): Promise<void> => {
      await verifyRootLogin(session)
      if (cluster.tls.mode !== 'off' && peerProblems.length === 0) await provePeerIsolation(session)
      emit({ type: 'note', message: `authentication is on; to see who may do what: ${suggest`auth list`}` })
    }
    const hasRefusedRequests = await checkThenAlways(
      session,
      prove,
      async () => !currentAuth.isOn && warnOfRefusedRequests(session),
    )
    // `differs` is the exit code 4: done, but something needs attention.
    return hasRefusedRequests || hasLockedOutClients || hasMemberUsers ? exitCode.differs : exitCode.done
  })
}

/**
 * The hashes in `pki/` do not show that somebody has changed a password with etcdctl; only a login does. So relabel the
 * unchanged passwords as `unrecorded`, which causes such a test. Relabel new passwords from a prompt as `same`, which
 * skips them: they are left to `up`, which asks before it sets one.
 */
function passwordsToTest(auth: Auth, passwords: Passwords): Passwords {
  return new Map(
    [...passwords].map(([user, password]): [string, Password] => {
      if (password.kind === 'same') return [user, { ...password, kind: 'unrecorded' }]
      return [user, 'secret' in password && isPasswordPrompted(auth, user) ? { ...password, kind: 'same' } : password]
    }),
  )
}

/** Warns of the clients and users that the switch affects, and asks whether to turn authentication on. */
async function confirmSwitch(
  session: Session,
  auth: Auth,
  store: PkiStore,
  { currentAuth }: AuthComparison,
  needsRestarts: boolean,
): Promise<void> {
  const { cluster, emit, ask } = session
  const others = undeclaredUsers(auth, currentAuth)
  const clients = clientsOf(cluster, store)
  warnOfLockedOut(session, auth, clients, currentAuth)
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
  const question = `${needsRestarts ? 'The members restart one at a time. Then' : 'Afterwards'} etcd refuses every client without a login. Turn authentication on?`
  if (!(await ask.confirm(question, '--yes'))) throw notConfirmed()
}

/**
 * Refuses if the admin certificate does not log in as root. In an adopted cluster, it may name a user that does not
 * exist.
 */
function refuseOtherAdmin({ cluster }: Session, store: PkiStore): void {
  const cn = store.leaf(adminName, 'client')?.certificate.name.cn
  if (!logsInByCertificate(cluster) || cn === root) return
  throw refusedError({
    message: `etcd-deploy would lock itself out: the certificate of etcdctl on the hosts does not have the common name root`,
    next: `issue a new one first: ${suggest`rotate-certs`}`,
  })
}

async function verifyRootLogin(session: Session): Promise<void> {
  const observed = await observeHosts(session)
  const holds = holdsIn(session.cluster, observed)
  const failing = session.cluster.nodes.filter(({ name }) => !holds.has(name) && !isHealthy(reached(observed, name)))
  if (failing.length === 0) return
  throw new DeployError({
    message: 'authentication is on, but not every member is healthy',
    host: failing.map(({ name }) => name).join(', '),
    tried: 'read a key as root',
    answered: reached(observed, failing[0]?.name ?? '')?.etcd?.trouble,
    next: [`see why: ${suggest`status`}`, `to go back: ${suggest`auth disable`}`],
  })
}
