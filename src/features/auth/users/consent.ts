import { DeployError, refusedError } from '#base/errors.ts'
import { inParallel } from '#base/in-parallel.ts'
import { manual } from '#base/manual.ts'
import { bytesContent } from '#desired/file.ts'
import type { RunEvent } from '#engine/events.ts'
import { root } from '#inventory/auth-names.ts'
import type { Auth, Node } from '#inventory/model.ts'
import { passwordFile } from '#login/passwords.ts'
import { acceptedPassword } from '#observe/login.ts'
import type { ObservedState } from '#observe/state.ts'
import { notConfirmed } from '#session/confirm.ts'
import type { Session } from '#session/session.ts'
import { authCallsAtOnce, hasPassword } from '../logins/accepted.ts'
import { storedState } from '../stored.ts'
import type { AuthDifference, PasswordChange } from './differences.ts'
import { lostAccess } from './lost-access.ts'
import { isPasswordPrompted } from './passwords.ts'
import type { CurrentAuth } from './read.ts'

/** The changes that would make etcd's users and roles (`currentAuth`) match the inventory's (`auth`). */
export interface Proposal {
  auth: Auth
  currentAuth: CurrentAuth
  differences: readonly AuthDifference[]
  /** The member at which new passwords are tested. */
  node: Node
  observed: ObservedState
}

/** The changes that may be applied, and how they affect clients. */
export interface Consent {
  allowed: AuthDifference[]
  /** The users whose present password stops working. */
  endsLoginOf: string[]
  /** A user that stays loses a permission. */
  takesAccess: boolean
}

/**
 * Asks before each change that can lock a client out, even if no client is connected: one may log in only once a day.
 * This changes nothing, and repeats no question of this run. A no to deletions, or to a password typed at a prompt,
 * only skips these changes. A no to the main question throws.
 */
export async function confirmAuthChanges(session: Session, proposal: Proposal): Promise<Consent> {
  const { auth, currentAuth, differences } = proposal
  const passwordChanges = currentAuth.isOn ? await changesOfUsedPasswords(session, proposal) : []
  const losses = currentAuth.isOn ? lostAccess(auth, currentAuth) : []
  // If the inventory sets a password that was replaced earlier, the administrator has already been asked about that,
  // with the same warning. Do not ask twice.
  const unasked = passwordChanges.filter(({ user }) => session.answered.allowsOldPassword?.get(user) !== true)
  const risks = [...unasked.map((change) => passwordText(auth, change)), ...losses]
  if (risks.length > 0) {
    const question = `This can lock clients out: ${listed(risks)}. Continue?`
    const warnings = lockOutWarnings(unasked, losses)
    if (!(await confirmOnce(session, { question, warnings, instead: unasked.length > 0 ? [withoutOutage()] : [] })))
      throw notConfirmed()
  }

  const declined = new Set<AuthDifference>()
  for (const { about, ifDeclined, ...asking } of optionalQuestions(auth, differences, new Set(passwordChanges)))
    if (!(await confirmOnce(session, asking, ifDeclined))) for (const each of about) declined.add(each)
  const allowed = differences.filter((each) => !declined.has(each))
  const deleted = allowed.flatMap((each) => (each.kind === 'deletion' && each.of === 'user' ? each.name : []))
  return {
    allowed,
    endsLoginOf: [...passwordChanges.map(({ user }) => user), ...deleted],
    takesAccess: losses.length > 0,
  }
}

export function lockOutWarnings(changes: readonly PasswordChange[], losses: readonly string[]): RunEvent[] {
  const warning = { type: 'warning', code: 'client-at-risk' } as const
  const ofPasswords = changes.map(({ user }) => ({
    ...warning,
    message: `etcd will refuse every client that logs in with the present password of ${user}, so this needs your consent`,
    next: [withoutOutage()],
  }))
  const message = `clients lose access, so this needs your consent: ${listed(losses)}`
  return losses.length === 0 ? ofPasswords : [...ofPasswords, { ...warning, message }]
}

type Change = AuthDifference & PasswordChange

/**
 * Returns the changes that replace a password which clients may be using. A `password-check` is a password that etcd
 * may have already. So each new password is tested by a login, and left out if it works.
 */
async function changesOfUsedPasswords(
  session: Session,
  { currentAuth, differences, node, observed }: Proposal,
): Promise<Change[]> {
  // A restore can leave users without a password. No client can log in as one of them.
  const withoutPassword = new Set(storedState.read(await session.state.openPki())?.lockedByRestore)
  const changes: Change[] = []
  for (const each of differences) {
    if (each.kind !== 'password' && (each.kind !== 'password-check' || withoutPassword.has(each.user))) continue
    // Root's password needs no test if it is the one in the file with which the hosts have just logged in.
    const file = each.user === root && each.secret && (await passwordFile(each.secret, session.cluster.name))
    if (!file || bytesContent(file.reveal()).sha256 !== acceptedPassword(observed)) changes.push(each)
  }
  if (changes.every(({ secret }) => secret === undefined)) return changes
  try {
    const kv = await (await import('#session/kv/open.ts')).openKv(session, node.name)
    const test = async ({ user, secret }: Change): Promise<boolean> =>
      secret !== undefined && hasPassword(kv, currentAuth, user, secret)
    const isAccepted = await inParallel(changes, test, authCallsAtOnce).finally(() => kv.close())
    return changes.filter((_, index) => isAccepted[index] !== true)
  } catch (error) {
    // A password that could not be tested may differ.
    if (session.signal.aborted || !(error instanceof DeployError)) throw error
    return changes
  }
}

function passwordText(auth: Auth, { user, secret }: Change): string {
  if (secret === undefined) return `remove the password of ${user}`
  return `change the password of ${user}${isPasswordPrompted(auth, user) ? ' to the one that you typed' : ''}`
}

interface Question {
  question: string
  /** Are printed before the question. */
  warnings?: readonly RunEvent[]
  /** What else the user can do if there is no terminal. */
  instead?: readonly string[]
}

/**
 * The questions that the user may decline. The differences in `about` are then skipped, with the warning `ifDeclined`.
 */
function optionalQuestions(
  auth: Auth,
  differences: readonly AuthDifference[],
  confirmed: ReadonlySet<AuthDifference>,
): (Question & { about: AuthDifference[]; ifDeclined: string })[] {
  const deletions = differences.filter((each) => each.kind === 'deletion')
  const subjects = deletions.map(({ of, name }) => `the ${of} ${name}`).join(', ')
  const ofDeletions = {
    about: deletions,
    question: `etcd has ${subjects}, which the inventory does not name. Delete, and lock out every client that needs them?`,
    instead: ["to keep them, add them to auth in the inventory, each user with password: 'keep'"],
    ifDeclined: `not in the inventory, and not deleted: ${subjects}`,
  }
  // A typing mistake must not become the new password.
  const ofPrompted = differences.flatMap((each) => {
    if (each.kind !== 'password' && each.kind !== 'password-check') return []
    if (!isPasswordPrompted(auth, each.user) || confirmed.has(each)) return []
    const question = `Set the password of ${each.user} to the one that you typed (${each.why})?`
    return { about: [each], question, ifDeclined: `the password of ${each.user} was not changed` }
  })
  return deletions.length === 0 ? ofPrompted : [ofDeletions, ...ofPrompted]
}

async function confirmOnce(
  { ask, emit, answered }: Session,
  { question, warnings = [], instead = [] }: Question,
  ifDeclined?: string,
): Promise<boolean> {
  const earlier = answered.aboutUsers?.get(question)
  if (earlier !== undefined) return earlier
  for (const warning of warnings) emit(warning)
  const isConfirmed = await ask.confirm(question, '--yes').catch((error: unknown) => {
    if (!(error instanceof DeployError) || error.code !== 'input-needed') throw error
    const { code, message, tried, next } = error
    throw refusedError({ code, message, tried, next: [...instead, ...next] })
  })
  answered.aboutUsers = new Map(answered.aboutUsers).set(question, isConfirmed)
  if (!isConfirmed && ifDeclined !== undefined) emit({ type: 'warning', message: ifDeclined })
  return isConfirmed
}

function withoutOutage(): string {
  return `for no outage, add a second user, switch the clients, and delete the first: ${manual('docs/auth.md#change-a-password')}`
}

function listed(items: readonly string[]): string {
  const more = items.length > maxListed ? [`and ${items.length - maxListed} more`] : []
  return [...items.slice(0, maxListed), ...more].join('; ')
}

const maxListed = 20
