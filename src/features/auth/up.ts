import { DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { needsPassword } from '#deployed/login/layout.ts'
import type { Additions, Preparing } from '#desired/additions.ts'
import type { Wave } from '#engine/plan.ts'
import { refuse } from '#engine/refuse.ts'
import { root } from '#inventory/auth-names.ts'
import type { Auth } from '#inventory/model.ts'
import { askForOldPassword, oldRootRefusal } from '#login/old-password.ts'
import { areAllHealthy } from '#observe/all-healthy.ts'
import { takesCertificateLogin } from '#observe/login.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import type { ChangeOptions } from '#session/options.ts'
import type { Session } from '#session/session.ts'
import type { FollowUp } from '#session/stages/follow-up.ts'
import { memberUserProblems, warnOfMemberUsers } from './member-users.ts'
import { clusterToken, forgetNewCluster, isNewCluster, noteNewCluster } from './new-cluster.ts'
import { noteAuthState } from './note-state.ts'
import { declaredClients, warnOfLockedOut } from './switch/locked-out.ts'
import { tokenAdditions } from './tokens/token-key.ts'
import { warnOfOldTokens, warnOfOutdatedTokens } from './tokens/warnings.ts'
import { applyUsers } from './users/apply.ts'
import { changesOf } from './users/changes.ts'
import { applyAndWatchClients } from './users/clients.ts'
import {
  askingReader,
  compare,
  emptyAuth,
  previewReader,
  refuseUnusable,
  type AuthComparison,
} from './users/compare.ts'
import { confirmAuthChanges, lockOutWarnings } from './users/consent.ts'
import { turnOn, type AuthDifference } from './users/differences.ts'
import { lostAccess } from './users/lost-access.ts'
import { recordGroups } from './users/password-groups.ts'
import { secretsIn } from './users/passwords.ts'
import { memberForAuth, readAuthOn, type CurrentAuth } from './users/read.ts'

/** Returns the key and the settings for tokens. Every command needs them for the desired state of a member. */
export async function prepareMembers(facts: Preparing): Promise<Additions | undefined> {
  await noteNewCluster(facts)
  return tokenAdditions(facts)
}

/**
 * The part of `plan` and `up` that is about users and roles. `check` runs before the stages, which set up the members
 * on the hosts, and `apply` after them.
 */
export function usersInUp(auth: Auth): FollowUp {
  return {
    // Missing passwords refuse only the first `up`. They must not prevent the repair of an existing cluster.
    async check(session) {
      const store = await session.state.openPki()
      // `formed` is recorded at the bootstrap. Without it, this is the first `up`.
      if (store?.records.formed === undefined) {
        refuse(session, memberUserProblems(session.cluster))
        refuseUnusable((await compare(auth, emptyAuth, store, askingReader(session))).unusable)
      }
      // If the inventory has an outdated password of root, ask about it now, as the stages may log in with it.
      const refusal = await oldRootRefusal(session)
      if (refusal !== undefined) await askForOldPassword(session, root, refusal)
    },
    plan: (session, _, { observed }) => plan(auth, session, observed),
    apply: (session, options, observed) => apply(auth, session, options, observed),
  }
}

/**
 * Asks for consent to the changes of users before the stages change a host. If a member is unhealthy, the stages may
 * repair it first, and `apply` asks afterwards.
 */
export async function confirmUsers(auth: Auth, session: Session, observed: ObservedState): Promise<void> {
  // A run for only some nodes (`--on`, in `session.on`) changes no user, with one exception: if the members will no
  // longer accept a certificate as a login, root must get its password.
  const setsRoot =
    needsPassword(session.cluster) && reachedHosts(observed).some(([, hostState]) => takesCertificateLogin(hostState))
  if (!setsRoot && (session.on !== undefined || !areAllHealthy(session.cluster, observed))) return
  const node = memberForAuth(session.cluster, observed)
  if (node === undefined) return
  // If the users cannot be read now, `apply` asks later.
  const currentAuth = await readAuthOn(session, node).catch((error: unknown) => {
    if (session.signal.aborted || !(error instanceof DeployError)) throw error
  })
  if (currentAuth === undefined) return
  // With `--on`, compare only root.
  const onlyRoot = {
    ...currentAuth,
    roles: new Map(),
    users: new Map([...currentAuth.users].filter(([name]) => name === root)),
  }
  const [inInventory, inEtcd] =
    session.on === undefined ? [auth, currentAuth] : [{ ...auth, roles: {}, users: {} }, onlyRoot]
  const { differences } = await compare(inInventory, inEtcd, await session.state.openPki(), askingReader(session))
  await confirmAuthChanges(session, { auth: inInventory, currentAuth: inEtcd, differences, node, observed })
}

async function plan(auth: Auth, session: Session, observed: ObservedState): Promise<Wave<unknown>[]> {
  const { cluster, emit } = session
  const store = await session.state.openPki()
  const clusterExists = clusterToken(store, observed) !== undefined
  // Refuse users that are named like a member's certificate: etcd's JSON gateway would run anonymous requests as them.
  if (!clusterExists) refuse(session, memberUserProblems(cluster))
  const node = clusterExists ? memberForAuth(cluster, observed) : cluster.nodes[0]
  if (node === undefined) {
    emit({ type: 'warning', message: notChecked })
    return []
  }
  const currentAuth = clusterExists ? await readAuthOn(session, node) : emptyAuth
  const comparison = await compare(auth, currentAuth, store, previewReader(cluster, session.reveal))
  // `up` turns authentication on only in a new cluster. An existing one needs `auth enable`.
  const turnsOn = !currentAuth.isOn && (!clusterExists || isNewCluster(store, observed))
  warnOfPasswords(session, comparison.unusable)
  if (currentAuth.isOn || turnsOn) warnOfLockedOut(session, auth, declaredClients(cluster), currentAuth)
  else warnOfOff(session)
  warnOfMemberUsers(session, observed, currentAuth.users.keys())
  const passwordChanges = comparison.differences.flatMap((each) => (each.kind === 'password' ? each : []))
  if (currentAuth.isOn)
    for (const warning of lockOutWarnings(passwordChanges, lostAccess(auth, currentAuth))) emit(warning)
  warnOfOldTokens(session, { observed, currentAuth }, passwordChanges)
  if (currentAuth.isOn) await warnOfOutdatedTokens(session, node, { observed, currentAuth }, comparison.differences)
  const differences = [
    ...comparison.differences.map((each) => withConsentNote(each, currentAuth)),
    ...(turnsOn ? [turnOn] : []),
  ]
  return differences.length === 0 ? [] : [changesOf(cluster, node, differences, currentAuth)]
}

async function apply(auth: Auth, session: Session, options: ChangeOptions, observed: ObservedState): Promise<void> {
  const node = memberForAuth(session.cluster, observed)
  if (node === undefined) return session.emit({ type: 'warning', message: notChecked })
  const store = await session.state.openPki()
  const isNew = isNewCluster(store, observed)
  const comparison = await compare(auth, await readAuthOn(session, node), store, askingReader(session))
  const { currentAuth, unusable, differences } = comparison
  const turnsOn = isNew && !currentAuth.isOn
  // Record the state of authentication in `pki/`, for a later restore. Ignore a failure, so that a run without changes
  // also works with a read-only `pki/`.
  await noteAuthState(store, currentAuth).catch(unlessDeployError)
  // Do not turn authentication on with an unusable password: without root's, etcd-deploy may lock itself out.
  if (turnsOn) refuseUnusable(unusable)
  const consent = await confirmAuthChanges(session, { auth, currentAuth, differences, node, observed })
  const { allowed } = consent
  if (currentAuth.isOn) await warnOfOutdatedTokens(session, node, { observed, currentAuth }, allowed)
  const applyChanges = (): Promise<void> =>
    applyUsers(session, options, node, { auth, passwords: comparison.passwords, allowed, turnsOn, observed })
  const hasWork = allowed.length > 0 || turnsOn
  // With authentication on, a change can lock out clients, so they are watched meanwhile.
  if (hasWork && !currentAuth.isOn) await applyChanges()
  const refusesClients = hasWork && currentAuth.isOn && (await applyAndWatchClients(session, consent, applyChanges))
  // An earlier release has recorded no groups of passwords. A shared `pki/` gets them only with a change, as storing it
  // on the hosts needs its passphrase.
  if (!hasWork && session.cluster.state === undefined)
    await recordGroups(store, auth, secretsIn(comparison.passwords)).catch(unlessDeployError)
  if (isNew) await forgetNewCluster(store)
  if (turnsOn)
    session.emit({ type: 'note', message: `authentication is on; to see who may do what: ${suggest`auth list`}` })
  if (currentAuth.isOn || turnsOn) warnOfLockedOut(session, auth, declaredClients(session.cluster), currentAuth)
  else warnOfOff(session)
  warnOfPasswords(
    session,
    unusable.filter(({ isNeeded }) => !isNeeded),
  )
  const deleted = new Set(allowed.flatMap((each) => (each.kind === 'deletion' && each.of === 'user' ? each.name : [])))
  const remaining = [...currentAuth.users.keys()].filter((user) => !deleted.has(user))
  const hasMemberUsers = warnOfMemberUsers(session, observed, remaining)
  // An unusable password that a change needs (`isNeeded`) is an error. Throw it only now, so that it does not block the
  // other changes.
  refuseUnusable(unusable.filter(({ isNeeded }) => isNeeded))
  if (refusesClients || hasMemberUsers) session.needsAttention?.()
}

function unlessDeployError(error: unknown): void {
  if (!(error instanceof DeployError)) throw error
}

const notChecked = 'users and roles are not checked: no healthy member was reached'

/** Adds to the reason in a plan that `up` will ask before this change. */
function withConsentNote(difference: AuthDifference, { isOn }: CurrentAuth): AuthDifference {
  const { kind, why } = difference
  if (kind === 'deletion' || (kind === 'password' && isOn)) return { ...difference, why: `${why}; up asks first` }
  return kind === 'password-check' && isOn ? { ...difference, why: `${why}; if it differs, up asks first` } : difference
}

function warnOfPasswords({ emit }: Session, unusable: AuthComparison['unusable']): void {
  for (const { user, error, isNeeded } of unusable) {
    const message = isNeeded ? `up cannot set the password of ${user}` : `the password of ${user} is not checked`
    const code = error.code === 'password-replaced' ? error.code : 'password-not-checked'
    emit({ type: 'warning', code, message: `${message}: ${error.message}`, next: error.next })
  }
}

function warnOfOff({ emit }: Session): void {
  emit({
    type: 'warning',
    code: 'auth-off',
    message: 'authentication is off, so every client may read and change all keys; up does not turn it on',
    next: [`turn it on: ${suggest`auth enable`}`],
  })
}
