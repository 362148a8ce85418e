import { DeployError, exitCode, refusedError } from '#base/errors.ts'
import { root } from '#inventory/auth-names.ts'
import { secretText } from '#inventory/explain/entry.ts'
import type { SecretSource } from '#inventory/model.ts'
import type { Session } from '#session/session.ts'
import { readPasswordReplacement, type Replacement } from './password-history.ts'

type Asking = Pick<Session, 'cluster' | 'ask' | 'answered' | 'emit'>

/**
 * If several administrators manage a cluster, one may still have a password that another has replaced. Setting it again
 * would lock out the clients, so this error refuses it. `by` is empty if it is unknown who has replaced it.
 */
export function replacedError({ user, by, at }: Replacement, source: SecretSource): DeployError {
  const origin = source.from === 'prompt' ? 'that you typed' : `in the ${secretText(source)}`
  const when = by === '' ? '' : ` by ${by} at ${at.replace(/\.\d+Z$/, 'Z')}`
  return refusedError({
    code: 'password-replaced',
    message: `the password of ${user} ${origin} was replaced${when}`,
    tried: 'compare it with the passwords that were set',
    next: [
      `get the present password${by === '' ? '' : ` from ${by}`}, and use it instead`,
      'only to make the old one valid again, and lock out clients with the present one, add --allow-old-password to up or auth enable',
    ],
  })
}

/** Asks once in a run whether a replaced password may be set again. Without a terminal, the answer is no. */
export async function askForOldPassword(session: Asking, user: string, { message }: DeployError): Promise<boolean> {
  const { ask, answered, emit } = session
  const known = answerFor(session, user)
  if (known !== undefined) return known
  const question = `Make an old password valid again, and lock out clients with the present one (${message})?`
  const isAllowed = await ask.confirm(question, '--allow-old-password').catch((error: unknown) => {
    if (error instanceof DeployError && error.exitCode === exitCode.refused) return false
    throw error
  })
  answered.allowsOldPassword = new Map(answered.allowsOldPassword).set(user, isAllowed)
  if (isAllowed) emit({ type: 'warning', code: 'password-replaced', message: `${message}, and is set again` })
  return isAllowed
}

/**
 * Whether a replaced password may be set again; undefined if the user was not asked yet. `cluster.state` is set if the
 * controllers of several administrators share their files through the hosts. Without it, the answer is always yes, as
 * no other administrator's change can be undone.
 */
function answerFor({ cluster, answered }: Pick<Session, 'cluster' | 'answered'>, user: string): boolean | undefined {
  return cluster.state === undefined ? true : answered.allowsOldPassword?.get(user)
}

/** Returns the refusal if the password of root in the inventory was replaced, and the user has not allowed it. */
export async function oldRootRefusal(
  session: Pick<Session, 'cluster' | 'answered' | 'state' | 'reveal'>,
): Promise<DeployError | undefined> {
  const source = session.cluster.auth?.root?.password
  if (source === undefined || answerFor(session, root) === true) return undefined
  // Ignore a password that cannot be read: the step that needs it reports that.
  const secret = await session.reveal(source).catch(() => undefined)
  const replacement = secret && (await readPasswordReplacement(await session.state.openPki(), root, secret))
  return replacement && replacedError(replacement, source)
}
