import { combineErrors, DeployError } from '#base/errors.ts'
import type { Secret } from '#base/secret.ts'
import { suggest } from '#base/suggest.ts'
import { needsPassword } from '#deployed/login/layout.ts'
import { hostOf } from '#engine/observe.ts'
import type { HostReading, Probe } from '#engine/playbook.ts'
import { root } from '#inventory/auth-names.ts'
import type { Auth, Node } from '#inventory/model.ts'
import { memberAccess } from '#observe/etcdctl-shell.ts'
import type { ObservedState } from '#observe/state.ts'
import type { ChangeOptions } from '#session/options.ts'
import type { Session } from '#session/session.ts'
import { applyWaveAndRead } from '#session/stages/apply.ts'
import { runStages } from '#session/stages/run-stages.ts'
import { singleChange } from '#session/stages/scope.ts'
import { withLocks } from '#session/with-locks.ts'
import { stage } from '#steps/playbook.ts'
import { etcdctl } from '#steps/wrappers.ts'
import { noteInvalidatedLogins } from '../logins/invalidated.ts'
import { noteAuthState } from '../note-state.ts'
import { storedState } from '../stored.ts'
import { warnOfOldTokens } from '../tokens/warnings.ts'
import { changesOf } from './changes.ts'
import { authDifferences, turnOn, type AuthDifference } from './differences.ts'
import { recordGroups } from './password-groups.ts'
import { recordingPasswords, secretsIn, type Passwords } from './passwords.ts'
import { withOmittedUsersAndRoles, parseAuth, readAuthOn, readScript, type CurrentAuth } from './read.ts'
import { applyOverOneConnection } from './send-many.ts'

export interface WantedUsers {
  auth: Auth
  passwords: Passwords
  /** The differences that the user has accepted. A deletion that is not among them is skipped. */
  allowed: readonly AuthDifference[]
  /** Whether to turn authentication on, if it is off. */
  turnsOn: boolean
  observed: ObservedState
}

/** Makes the users and roles match the inventory, and turns authentication on last. */
export async function applyUsers(
  session: Session,
  options: ChangeOptions,
  node: Node,
  wanted: WantedUsers,
): Promise<void> {
  const passwordChanges: AuthDifference[] = []
  const applied = await applyDifferences(
    session,
    node,
    (currentAuth) => differencesToApply(currentAuth, wanted),
    (currentAuth, changes) => {
      passwordChanges.push(...changes)
      warnOfOldTokens(session, { observed: wanted.observed, currentAuth }, changes)
    },
  )
  const changedRoot = applied.some((each) => 'user' in each && each.user === root && each.kind !== 'new-user')
  // Give the hosts root's new password, now that etcd accepts it.
  if (changedRoot && !wanted.turnsOn && needsPassword(session.cluster))
    await runStages(session, [stage('the hosts have the password of root', [etcdctl])], options, {
      scope: singleChange,
    })
  // Record in `pki/` when these users' logins became invalid. Do so only now, because the failed logins up to this
  // point may have been our own.
  const loggedOutUsers = usersIn([...passwordChanges, ...applied.filter(endsLogin)])
  const store = await session.state.openPki()
  if (!applied.includes(turnOn)) await noteInvalidatedLogins(store, loggedOutUsers)
  if (applied.length > 0) await recordGroups(store, wanted.auth, secretsIn(wanted.passwords))
}

function differencesToApply(
  currentAuth: CurrentAuth,
  { auth, passwords, allowed, turnsOn }: WantedUsers,
): AuthDifference[] {
  const turnsOnNow = turnsOn && !currentAuth.isOn
  const rootPassword = passwords.get(root)
  // Test root's password before turning authentication on: with a wrong one, etcd-deploy would lock itself out. The
  // kind `unrecorded` causes that test.
  const passwordsToCompare =
    turnsOnNow && rootPassword?.kind === 'same'
      ? new Map(passwords).set(root, { ...rootPassword, kind: 'unrecorded' })
      : passwords
  const accepted = new Set(allowed.map(({ what }) => what))
  const isAllowed = (difference: AuthDifference): boolean =>
    difference.kind === 'request' ||
    difference.kind === 'new-user' ||
    (turnsOnNow && 'user' in difference && difference.user === root) ||
    accepted.has(difference.what)
  return [...authDifferences(auth, currentAuth, passwordsToCompare).filter(isAllowed), ...(turnsOnNow ? [turnOn] : [])]
}

/**
 * Takes the locks, reads the users and roles through one member, and applies the differences that `decide` returns for
 * them. Throws unless etcd shows the result afterwards.
 */
export function applyDifferences(
  session: Session,
  node: Node,
  decide: (currentAuth: CurrentAuth) => AuthDifference[],
  onNewPasswords: (currentAuth: CurrentAuth, changes: AuthDifference[]) => void = () => {},
): Promise<AuthDifference[]> {
  const { cluster } = session
  // These scripts read the users when the locks are taken, and again after the changes.
  const probes = (host: string): Probe[] =>
    host === node.name ? [{ name: 'auth', script: readScript(memberAccess(cluster, node)) }] : []
  const work = async (locked: Session, readingsBefore: ReadonlyMap<string, HostReading>): Promise<AuthDifference[]> => {
    const authBefore = await authInReadings(locked, node, readingsBefore)
    const differences = decide(authBefore)
    const store = await session.state.openPki()
    // Record in `pki/` that authentication is on before turning it on. If the run is interrupted in between, an
    // outdated "off" would let a later restore turn it off.
    if (authBefore.isOn || differences.includes(turnOn)) await noteAuthState(store, { isOn: true })
    if (differences.length === 0) return []
    session.changed.add(node.name)
    // Report the new passwords before setting them. After an interruption, the next run would see no difference.
    onNewPasswords(
      authBefore,
      differences.filter(({ kind }) => kind === 'password'),
    )
    if (authBefore.isOn) await noteInvalidatedLogins(store, usersIn(differences.filter(endsLogin)))
    // If there are many simple requests, the controller sends them over one connection. Scripts on the host apply the
    // `rest`.
    const authAfter = await recordingPasswords(store, authBefore.clusterId, passwordsAfter(differences), async () => {
      const onOtherPassword = (checked: AuthDifference): void => onNewPasswords(authBefore, [checked])
      const rest = await applyOverOneConnection(locked, differences, {
        host: node.name,
        open: async () => (await import('#session/kv/open.ts')).openKv(locked, node.name),
        currentAuth: authBefore,
        onOtherPassword,
      })
      if (rest.length === 0) return readAuthOn(locked, node)
      const changes = changesOf(cluster, node, rest, authBefore, onOtherPassword)
      // The progress display numbers each batch of changes. Those sent over one connection were the first.
      const waveNumber = rest === differences ? 1 : 2
      const { readings, failures } = await applyWaveAndRead(locked, changes, probes, waveNumber)
      if (failures.length > 0) throw combineErrors(failures, 'the users and roles could not be changed')
      return authInReadings(locked, node, readings)
    })
    await noteAuthState(store, authAfter)
    const { isOn, clusterId, revision } = authAfter
    // Record etcd's auth revision, by which a restore recognises a member that has missed this change.
    if (store !== undefined && isOn && revision !== undefined)
      await storedState.write(store, { ...storedState.read(store), lastChange: { clusterId, revision } })
    refuseRemaining(node, decide(authAfter))
    return differences
  }
  return withLocks(session, work, probes)
}

function authInReadings(
  { cluster, connections, signal }: Session,
  node: Node,
  readings: ReadonlyMap<string, HostReading>,
): Promise<CurrentAuth> {
  const { name } = node
  const reading = readings.get(name)
  if (reading?.kind === 'unreachable') throw reading.error
  const parsed = parseAuth(name, reading?.outputs['auth']?.stdout ?? '')
  return withOmittedUsersAndRoles(parsed, hostOf(connections, name), memberAccess(cluster, node), signal)
}

function endsLogin(difference: AuthDifference): boolean {
  return difference.kind === 'password' || (difference.kind === 'deletion' && difference.of === 'user')
}

function usersIn(differences: readonly AuthDifference[]): string[] {
  return [...passwordsAfter(differences).keys()]
}

/**
 * The password that each affected user has afterwards. `removed`: the user stays, but loses its password. `none`: the
 * user is deleted, or gets no password.
 */
function passwordsAfter(differences: readonly AuthDifference[]): Map<string, Secret | 'none' | 'removed'> {
  const after = new Map<string, Secret | 'none' | 'removed'>()
  for (const each of differences) {
    if ('user' in each) after.set(each.user, each.secret ?? (each.kind === 'password' ? 'removed' : 'none'))
    else if (each.kind === 'deletion' && each.of === 'user') after.set(each.name, 'none')
  }
  return after
}

/**
 * Throws if differences remain after the changes. Passwords are left out: etcd does not show them, and their script has
 * tested a login instead.
 */
function refuseRemaining({ name }: Node, differences: readonly AuthDifference[]): void {
  const remaining = differences.filter(({ kind }) => kind !== 'password' && kind !== 'password-check')
  if (remaining.length === 0) return
  throw new DeployError({
    message: 'etcd has accepted the changes of users and roles, but differences remain',
    host: name,
    tried: 'read the users and roles again',
    answered: remaining.map(({ what, why }) => `${what} (${why})`).join('\n'),
    next: `another program may change them too; compare with: ${suggest`auth list`}`,
  })
}
