import { combineErrors, DeployError, exitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Additions, Preparing } from '#desired/additions.ts'
import type { Wave } from '#engine/plan.ts'
import { root } from '#inventory/auth-names.ts'
import type { Auth } from '#inventory/model.ts'
import { askForOldPassword, oldRootRefusal } from '#login/old-password.ts'
import type { ObservedState } from '#observe/state.ts'
import type { ChangeOptions } from '#session/options.ts'
import type { Session } from '#session/session.ts'
import type { FollowUp } from '#session/stages/follow-up.ts'
import { clusterToken, forgetNewCluster, isNewCluster, noteNewCluster } from './new-cluster.ts'
import { noteAuthState } from './note-state.ts'
import { declaredClients, warnOfLockedOut } from './switch/locked-out.ts'
import { tokenAdditions } from './tokens/token-key.ts'
import { warnOfOldTokens, warnOfOutdatedTokens } from './tokens/warnings.ts'
import { applyUsers } from './users/apply.ts'
import { changesOf } from './users/changes.ts'
import { warnOfNewPasswords, watchingLogins } from './users/clients.ts'
import { askingReader, compare, nothingFound, previewReader, refuseUnusable, type Comparison } from './users/compare.ts'
import { turnOn, type Difference } from './users/differences.ts'
import { isTyped } from './users/passwords.ts'
import { memberForAuth, readAuthOn } from './users/read.ts'

/** Returns the key and the settings for tokens. Every command needs them for the desired state of a member. */
export async function prepareMembers(facts: Preparing): Promise<Additions | undefined> {
  await noteNewCluster(facts)
  return tokenAdditions(facts)
}

/** The part of `plan` and `up` that is about users and roles. */
export function usersInUp(auth: Auth): FollowUp {
  return {
    // Missing passwords refuse only the first `up`. They must not prevent the repair of an existing cluster.
    async check(session) {
      const store = await session.state.openPki()
      if (store?.records.formed === undefined)
        refuseUnusable((await compare(auth, nothingFound, store, askingReader(session))).unusable)
      // The stages may need the password of root already.
      const refusal = await oldRootRefusal(session)
      if (refusal !== undefined) await askForOldPassword(session, root, refusal)
    },
    plan: (session, _, { observed }) => plan(auth, session, observed),
    apply: (session, options, observed) => apply(auth, session, options, observed),
  }
}

async function plan(auth: Auth, session: Session, observed: ObservedState): Promise<Wave<unknown>[]> {
  const { cluster, emit } = session
  const store = await session.state.openPki()
  const exists = clusterToken(store, observed) !== undefined
  const node = exists ? memberForAuth(cluster, observed) : cluster.nodes[0]
  if (node === undefined) {
    emit({ type: 'warning', message: notChecked })
    return []
  }
  const found = exists ? await readAuthOn(session, node) : nothingFound
  const comparison = await compare(auth, found, store, previewReader(cluster, session.reveal))
  const turnsOn = !found.isOn && (!exists || isNewCluster(store, observed))
  warnOfPasswords(session, comparison.unusable)
  if (found.isOn || turnsOn) warnOfLockedOut(session, auth, declaredClients(cluster), found)
  else warnOfOff(session)
  const changed = comparison.differences.filter(({ kind }) => kind === 'password')
  if (found.isOn) warnOfNewPasswords(session, changed)
  warnOfOldTokens(session, { observed, found }, changed)
  if (found.isOn) await warnOfOutdatedTokens(session, node, { observed, found }, comparison.differences)
  const differences = [...comparison.differences.map(withConsent), ...(turnsOn ? [turnOn] : [])]
  return differences.length === 0 ? [] : [changesOf(cluster, node, differences, found)]
}

async function apply(auth: Auth, session: Session, options: ChangeOptions, observed: ObservedState): Promise<void> {
  const node = memberForAuth(session.cluster, observed)
  if (node === undefined) return session.emit({ type: 'warning', message: notChecked })
  const store = await session.state.openPki()
  const isNew = isNewCluster(store, observed)
  const comparison = await compare(auth, await readAuthOn(session, node), store, askingReader(session))
  const { found, unusable } = comparison
  const turnsOn = isNew && !found.isOn
  // A run without changes also works with a read-only `pki/`.
  await noteAuthState(store, found).catch((error: unknown) => {
    if (!(error instanceof DeployError)) throw error
  })
  // Without the password of root, etcd-deploy may lock itself out.
  if (turnsOn) refuseUnusable(unusable)
  const { allowed, refusals } = await askForConsent(auth, session, comparison)
  if (found.isOn) await warnOfOutdatedTokens(session, node, { observed, found }, allowed)
  const change = (): Promise<void> =>
    applyUsers(session, options, node, { auth, passwords: comparison.passwords, allowed, turnsOn, observed })
  if (allowed.length > 0 || turnsOn) await (found.isOn ? watchingLogins(session, allowed, change) : change())
  if (isNew) await forgetNewCluster(store)
  if (turnsOn)
    session.emit({ type: 'note', message: `authentication is on; to see who may do what: ${suggest`auth list`}` })
  if (found.isOn || turnsOn) warnOfLockedOut(session, auth, declaredClients(session.cluster), found)
  else warnOfOff(session)
  warnOfPasswords(
    session,
    unusable.filter(({ isNeeded }) => !isNeeded),
  )
  refuseUnusable(unusable.filter(({ isNeeded }) => isNeeded))
  if (refusals.length > 0) throw combineErrors(refusals, 'some changes of users and roles need your consent')
}

/**
 * Asks before deleting users or roles and before setting typed passwords. If a question cannot be asked, its refusal is
 * returned instead of thrown, so that the other changes are applied first.
 */
async function askForConsent(
  auth: Auth,
  { ask, emit }: Session,
  { differences }: Comparison,
): Promise<{ allowed: Difference[]; refusals: DeployError[] }> {
  const subjects = differences.flatMap((each) => (each.kind === 'deletion' ? [`the ${each.of} ${each.name}`] : []))
  const questions = [
    {
      about: differences.filter(({ kind }) => kind === 'deletion'),
      question: `etcd has ${subjects.join(', ')}, which the inventory does not name. Delete?`,
      kept: `not in the inventory, and not deleted: ${subjects.join(', ')}`,
    },
    // A typing mistake must not become the new password.
    ...differences.flatMap((each) => {
      if (each.kind !== 'password' && each.kind !== 'password-check') return []
      if (!isTyped(auth, each.user)) return []
      const question = `Set the password of ${each.user} to the one that you typed (${each.why})?`
      return { about: [each], question, kept: `the password of ${each.user} was not changed` }
    }),
  ]
  const [declined, refusals]: [Set<Difference>, DeployError[]] = [new Set(), []]
  for (const { about, question, kept } of questions.filter((each) => each.about.length > 0)) {
    const isConfirmed = await ask.confirm(question, '--yes').catch((error: unknown) => {
      if (!(error instanceof DeployError) || error.exitCode !== exitCode.refused) throw error
      refusals.push(error)
      return false
    })
    if (isConfirmed) continue
    for (const each of about) declined.add(each)
    emit({ type: 'warning', message: kept })
  }
  return { allowed: differences.filter((each) => !declined.has(each)), refusals }
}

const notChecked = 'users and roles are not checked: no healthy member was reached'

function withConsent(difference: Difference): Difference {
  return difference.kind === 'deletion' ? { ...difference, why: `${difference.why}; up asks first` } : difference
}

function warnOfPasswords({ emit }: Session, unusable: Comparison['unusable']): void {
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
