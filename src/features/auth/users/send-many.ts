import { randomBytes } from 'node:crypto'

import { DeployError } from '#base/errors.ts'
import { inParallel } from '#base/in-parallel.ts'
import { Secret } from '#base/secret.ts'
import { suggest } from '#base/suggest.ts'
import type { KvClient } from '#etcd/kv/client.ts'
import { KvError } from '#etcd/kv/errors.ts'
import { root } from '#inventory/auth-names.ts'
import type { Session } from '#session/session.ts'
import { authCallsAtOnce, hasPassword } from '../logins/accepted.ts'
import type { AuthDifference, PasswordChange } from './differences.ts'
import type { CurrentAuth } from './read.ts'

export interface Sending {
  host: string
  open: () => Promise<KvClient>
  /** The users before the changes. */
  currentAuth: CurrentAuth
  /** Is called if a password that was only to be checked turns out to differ. */
  onOtherPassword: (difference: AuthDifference) => void
}

/**
 * On a host, each change costs several processes and a sync. So if the differences begin with many that etcd's API can
 * make, the controller sends these over one connection. Returns the others. The caller holds the locks.
 */
export async function applyOverOneConnection(
  { emit, fence }: Pick<Session, 'emit' | 'fence'>,
  differences: readonly AuthDifference[],
  sending: Sending,
): Promise<readonly AuthDifference[]> {
  const { host } = sending
  const end = differences.findIndex((each) => !isSendable(each))
  const changes = differences.slice(0, end === -1 ? undefined : end).map((difference, index) => ({
    difference,
    facts: { id: `auth-${index + 1}`, host, what: difference.what },
  }))
  // Create a user with a colon in its name over the connection: etcdctl takes all after a colon for the password, and
  // in 3.3 has no other way to name a new user.
  const hasColon = changes.some(({ difference }) => difference.kind === 'new-user' && difference.user.includes(':'))
  if (changes.length <= maxChangesByScript && !hasColon) return differences
  // Before the first change, the controllers' shared copy of `pki/` must be stored and the change logged. For scripts
  // under the lock, both happen automatically.
  await fence.keeper?.beforeChange()
  fence.log?.onChange()
  const kv = await sending.open()
  const forScripts: AuthDifference[] = []
  // A failure is thrown only after the overlapping request has ended. Closing the connection would leave its result unknown.
  const failures: unknown[] = []
  const applyInOrder = async (ofSubject: typeof changes): Promise<void> => {
    for (const { difference, facts } of ofSubject) {
      if (failures.length > 0) return
      const begunMs = performance.now()
      let outcome: 'done' | 'failed' = 'done'
      emit({ type: 'change-begin', ...facts, why: difference.why })
      try {
        if (!(await send(kv, difference, sending))) forScripts.push(difference)
      } catch (error) {
        outcome = 'failed'
        failures.push(error instanceof KvError ? notApplied(error, facts.what) : error)
      }
      emit({ type: 'change-end', ...facts, outcome, durationMs: Math.round(performance.now() - begunMs) })
    }
  }
  try {
    emit({ type: 'wave', number: 1, changes: changes.map(({ facts, difference: { why } }) => ({ ...facts, why })) })
    for (const phase of phasesOf(changes)) await inParallel(phase, applyInOrder, authCallsAtOnce)
  } finally {
    kv.close()
  }
  if (failures.length > 0) throw failures[0]
  return [...forScripts, ...differences.slice(changes.length)]
}

const maxChangesByScript = 32

/**
 * Splits the changes into phases, which follow each other: so access is still granted before any is taken. In a phase,
 * the changes are grouped by their user or role. Different ones do not depend on each other, and may overlap.
 */
export function phasesOf<Change extends { difference: AuthDifference }>(changes: readonly Change[]): Change[][][] {
  const phases: { kind: string; subjects: Map<string, Change[]> }[] = []
  for (const change of changes) {
    const { kind, subject } = placeOf(change.difference)
    if (phases.at(-1)?.kind !== kind) phases.push({ kind, subjects: new Map() })
    phases.at(-1)?.subjects.getOrInsert(subject, []).push(change)
  }
  return phases.map(({ subjects }) => [...subjects.values()])
}

function placeOf(difference: AuthDifference): { kind: string; subject: string } {
  if (!('args' in difference))
    return { kind: difference.kind === 'new-user' ? 'UserGrant' : 'password', subject: difference.user }
  const { method = '', name = '' } = difference.call ?? {}
  const subjectKind = method.startsWith('Role') ? 'Role' : 'User'
  return { kind: subjectKind + (/Add|Grant/.test(method) ? 'Grant' : 'Revoke'), subject: name }
}

/** A new password of root ends the login of this connection. */
function isSendable(difference: AuthDifference): boolean {
  if ('args' in difference) return difference.call !== undefined
  return difference.kind === 'new-user' || difference.user !== root
}

/** Returns false if set-password.sh must finish the change. */
async function send(kv: KvClient, difference: AuthDifference, sending: Sending): Promise<boolean> {
  if (!('args' in difference)) return setPassword(kv, difference, sending)
  if (difference.call !== undefined) await kv.changeAuth(difference.call)
  return true
}

/** Makes the requests of set-password.sh, which explains them. It leaves a user that takes no password to that script. */
async function setPassword(
  kv: KvClient,
  change: AuthDifference & PasswordChange,
  { currentAuth, onOtherPassword }: Sending,
): Promise<boolean> {
  const { kind, user: name, secret, roles } = change
  const password = secret ?? new Secret(randomBytes(33).toString('base64'))
  if (kind === 'new-user') {
    await kv.changeAuth({ method: 'UserAdd', name, password })
  } else if (!currentAuth.isOn) {
    await kv.changeAuth({ method: 'UserDelete', name })
    await kv.changeAuth({ method: 'UserAdd', name, password })
    for (const role of roles) await kv.changeAuth({ method: 'UserGrantRole', name, role })
  } else if (secret === undefined || !(await hasPassword(kv, currentAuth, name, secret))) {
    if (kind === 'password-check') onOtherPassword(change)
    await kv.changeAuth({ method: 'UserChangePassword', name, password })
    return secret === undefined || kv.acceptsLogin(name, secret)
  }
  return true
}

function notApplied({ message, host, answered }: KvError, tried: string): DeployError {
  const next = `check the cluster with ${suggest`status`}, then run the same command again to resume`
  return new DeployError({ message, host, tried, answered, next })
}
