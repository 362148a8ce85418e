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
import { ownChange } from '#session/stages/scope.ts'
import { withLocks } from '#session/with-locks.ts'
import { stage } from '#steps/playbook.ts'
import { etcdctl } from '#steps/wrappers.ts'
import { noteAuthState } from '../note-state.ts'
import { storedState } from '../stored.ts'
import { warnOfOldTokens } from '../tokens/warnings.ts'
import { changesOf } from './changes.ts'
import { warnOfNewPasswords } from './clients.ts'
import { differencesOf, turnOn, type Difference } from './differences.ts'
import { recordingPasswords, type Passwords } from './passwords.ts'
import { withOmittedUsersAndRoles, parseAuth, readAuthOn, readScript, type FoundAuth } from './read.ts'
import { applyOverOneConnection } from './send-many.ts'

export interface Wishes {
  auth: Auth
  passwords: Passwords
  /** The differences that the user has accepted. A deletion that is not among them is skipped. */
  allowed: readonly Difference[]
  turnsOn: boolean
  observed: ObservedState
}

/** Makes the users and roles match the inventory, and turns authentication on last. */
export async function applyUsers(session: Session, options: ChangeOptions, node: Node, wishes: Wishes): Promise<void> {
  const applied = await applyDifferences(
    session,
    node,
    (found) => wanted(found, wishes),
    (found, changes) => {
      if (found.isOn) warnOfNewPasswords(session, changes)
      warnOfOldTokens(session, { observed: wishes.observed, found }, changes)
    },
  )
  const changedRoot = applied.some((each) => 'user' in each && each.user === root && each.kind !== 'new-user')
  // The hosts keep the password that etcd accepts.
  if (changedRoot && !wishes.turnsOn && needsPassword(session.cluster))
    await runStages(session, [stage('the hosts have the password of root', [etcdctl])], options, { scope: ownChange })
}

function wanted(found: FoundAuth, { auth, passwords, allowed, turnsOn }: Wishes): Difference[] {
  const switches = turnsOn && !found.isOn
  const own = passwords.get(root)
  // Test root's password before turning authentication on: with a wrong one, etcd-deploy would lock itself out.
  const checked =
    switches && own?.kind === 'same' ? new Map(passwords).set(root, { ...own, kind: 'unrecorded' }) : passwords
  const accepted = new Set(allowed.map(({ what }) => what))
  const isAllowed = (difference: Difference): boolean =>
    difference.kind === 'request' ||
    difference.kind === 'new-user' ||
    (switches && 'user' in difference && difference.user === root) ||
    accepted.has(difference.what)
  return [...differencesOf(auth, found, checked).filter(isAllowed), ...(switches ? [turnOn] : [])]
}

/**
 * Takes the locks, reads the users and roles through one member, and applies the differences that `decide` returns for
 * them. Throws unless etcd shows the result afterwards.
 */
export function applyDifferences(
  session: Session,
  node: Node,
  decide: (found: FoundAuth) => Difference[],
  onNewPasswords: (found: FoundAuth, changes: Difference[]) => void = () => {},
): Promise<Difference[]> {
  const { cluster } = session
  const probes = (host: string): Probe[] =>
    host === node.name ? [{ name: 'auth', script: readScript(memberAccess(cluster, node)) }] : []
  const work = async (locked: Session, readingsBefore: ReadonlyMap<string, HostReading>): Promise<Difference[]> => {
    const before = await foundIn(locked, node, readingsBefore)
    const differences = decide(before)
    const store = await session.state.openPki()
    // Record this first, so that no interruption leaves a record that lets a restore open the cluster.
    if (before.isOn || differences.includes(turnOn)) await noteAuthState(store, { isOn: true })
    if (differences.length === 0) return []
    session.changed.add(node.name)
    // Report the new passwords before setting them. After an interruption, the next run would see no difference.
    onNewPasswords(
      before,
      differences.filter(({ kind }) => kind === 'password'),
    )
    const found = await recordingPasswords(store, before.clusterId, passwordsAfter(differences), async () => {
      const rest = await applyOverOneConnection(locked, node.name, differences, async () =>
        (await import('#session/kv/open.ts')).openKv(locked, node.name),
      )
      if (rest.length === 0) return readAuthOn(locked, node)
      const changes = changesOf(cluster, node, rest, before, (checked) => onNewPasswords(before, [checked]))
      const { readings, failures } = await applyWaveAndRead(locked, changes, probes, rest === differences ? 1 : 2)
      if (failures.length > 0) throw combineErrors(failures, 'the users and roles could not be changed')
      return foundIn(locked, node, readings)
    })
    await noteAuthState(store, found)
    const { isOn, clusterId, revision } = found
    if (store !== undefined && isOn && revision !== undefined)
      await storedState.write(store, { ...storedState.read(store), lastChange: { clusterId, revision } })
    refuseRemaining(node, decide(found))
    return differences
  }
  return withLocks(session, work, probes)
}

function foundIn(
  { cluster, connections, signal }: Session,
  node: Node,
  readings: ReadonlyMap<string, HostReading>,
): Promise<FoundAuth> {
  const { name } = node
  const reading = readings.get(name)
  if (reading?.kind === 'unreachable') throw reading.error
  const parsed = parseAuth(name, reading?.outputs['auth']?.stdout ?? '')
  return withOmittedUsersAndRoles(parsed, hostOf(connections, name), memberAccess(cluster, node), signal)
}

function passwordsAfter(differences: readonly Difference[]): Map<string, Secret | 'none' | 'removed'> {
  const after = new Map<string, Secret | 'none' | 'removed'>()
  for (const each of differences) {
    if ('user' in each) after.set(each.user, each.secret ?? (each.kind === 'password' ? 'removed' : 'none'))
    else if (each.kind === 'deletion' && each.of === 'user') after.set(each.name, 'none')
  }
  return after
}

/** etcd shows no passwords; their script has tried a login instead. */
function refuseRemaining({ name }: Node, differences: readonly Difference[]): void {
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
