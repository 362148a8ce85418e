import { suggest } from '#base/suggest.ts'
import { programCalled } from '#etcd/client-programs.ts'
import { root } from '#inventory/auth-names.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import type { ObservedState } from '#observe/state.ts'
import type { Session } from '#session/session.ts'
import type { AuthDifference } from '../users/differences.ts'
import { usersWithRoot } from '../users/passwords.ts'
import type { CurrentAuth } from '../users/read.ts'
import { guessableTokens, tokenKinds } from './kinds.ts'
import { warnOfOldPatroni } from './old-patroni.ts'
import { managesTokens } from './token-key.ts'

/**
 * Warns before the members change from etcd's simple login tokens to signed ones (JWT). They restart one at a time, and
 * use both kinds meanwhile.
 */
export function warnOfMixedTokens({ cluster, emit }: Session, observed: ObservedState): void {
  const { simple } = tokenKinds(observed)
  if (simple.length === 0 || cluster.nodes.length === 1) return
  emit({
    type: 'warning',
    code: 'guessable-tokens',
    host: simple.join(', '),
    message: `until they have restarted, these members ${guessableTokens}`,
    next: ['keep untrusted clients away from the members meanwhile, and finish an interrupted run at once'],
  })
}

/**
 * Warns that a new password does not end the logins of a user with the role root. etcd checks the revision of a JWT
 * only for access to keys, not for administration.
 */
export function warnOfOldTokens(
  { cluster, emit }: Session,
  { observed, currentAuth }: { observed: ObservedState; currentAuth: CurrentAuth },
  changes: readonly AuthDifference[],
): void {
  const users = changes.flatMap((each) => {
    if (!('user' in each)) return []
    return [...each.roles, ...(currentAuth.users.get(each.user) ?? [])].includes(root) ? [each.user] : []
  })
  if (users.length === 0 || tokenKinds(observed).signed.length === 0) return
  emit({
    type: 'warning',
    code: 'tokens-outlive-password',
    message: `a new password does not end the earlier logins of ${users.join(', ')}: until their tokens expire, they can still change users and roles`,
    next: [`to end them after the change, ${howToReplaceKey(cluster)}`],
  })
}

/** Warns that the changes outdate all signed tokens. Testing a password is no such change. */
export async function warnOfOutdatedTokens(
  session: Session,
  member: Node,
  { observed, currentAuth }: { observed: ObservedState; currentAuth: CurrentAuth },
  changes: readonly AuthDifference[],
): Promise<void> {
  if (tokenKinds(observed).signed.length === 0 || changes.every(({ kind }) => kind === 'password-check')) return
  warnOfKeptTokens(session, currentAuth)
  await warnOfOldPatroni(session, member.name, 'users')
}

/**
 * Names the users whose clients may keep an outdated token. Any change of a user or role outdates all signed tokens,
 * and not every library then logs in again.
 */
export function warnOfKeptTokens({ cluster: { auth }, emit }: Session, currentAuth?: CurrentAuth): void {
  const users = (auth === undefined ? [] : usersWithRoot(auth))
    .filter(([name, { password }]) => password !== undefined && currentAuth?.users.has(name) !== false)
    .map(([name]) => name)
    // Leave out Patroni, which stores its version and so gets an exact warning of its own.
    .filter((name) => programCalled(name)?.renewsTokenSince === undefined)
  if (users.length === 0) return
  emit({
    type: 'warning',
    code: 'client-keeps-old-token',
    message: `this change of users or roles ends the logins of all clients with a password (${users.join(', ')}); some libraries, such as etcd3 for Node.js, do not log in again`,
    next: [
      'afterwards, restart each client that fails with "revision of auth store is old"',
      "to avoid this, let it log in by its certificate, or set auth-token to 'simple' in settings",
    ],
  })
}

function howToReplaceKey(cluster: Cluster): string {
  return managesTokens(cluster)
    ? `run: ${suggest`auth rotate-key`}`
    : `replace the keys of auth-token on all hosts, then run: ${suggest`restart`}`
}
