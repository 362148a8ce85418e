import { suggest } from '#base/suggest.ts'
import { advisoriesOf } from '#etcd/releases/advisories.ts'
import { atLeast, compareVersions } from '#etcd/releases/versions.ts'
import { reachedHosts } from '#observe/state.ts'
import type { StatusFacts, StatusWarning } from '#session/status-section.ts'
import { memberUserProblems } from '../member-users.ts'
import { guessableTokens, tokenKinds } from '../tokens/kinds.ts'
import { hasPatroniUser, oldPatroniCaveat } from '../tokens/old-patroni.ts'
import type { CurrentAuth } from '../users/read.ts'

/** Returns the warnings of `status` about authentication, for an inventory that has `auth`. */
export function authWarnings(facts: StatusFacts, { isOn, users }: CurrentAuth): StatusWarning[] {
  const ofMembers = memberUserWarnings(facts, users)
  return isOn ? [...bypassWarnings(facts), ...ofMembers, ...tokenWarnings(facts)] : [offWarning(), ...ofMembers]
}

function offWarning(): StatusWarning {
  return {
    code: 'auth-off',
    host: undefined,
    message: 'the inventory has auth, but authentication is off: every client may read and change all keys',
    next: [`turn it on: ${suggest`auth enable`}`],
    severity: 'attention',
  }
}

/** Warns of running releases of etcd with a known vulnerability that lets users get around their roles. */
function bypassWarnings({ observed }: StatusFacts): StatusWarning[] {
  const running = new Set(reachedHosts(observed).flatMap(([, { etcd }]) => etcd?.status?.version ?? []))
  return [...running].flatMap((version) => {
    const known = advisoriesOf(version).filter(({ bypassesRoles }) => bypassesRoles === true)
    const fixed = known
      .map(({ fixedIn }) => fixedIn)
      .toSorted(compareVersions)
      .at(-1)
    if (fixed === undefined) return []
    return {
      code: 'roles-bypassed',
      host: undefined,
      message: `in etcd ${version}, users can get around their permissions (${known.map(({ id }) => id).join(', ')})`,
      next: [`upgrade to ${fixed} or newer before you rely on the roles`],
      severity: 'note',
    }
  })
}

/** Warns of users that are named like a member's certificate, as any client can act as them at the JSON gateway. */
function memberUserWarnings({ cluster, observed }: StatusFacts, users: CurrentAuth['users']): StatusWarning[] {
  return memberUserProblems(cluster, observed, users.keys()).map(({ error: { code, host, message, next } }) => {
    return { code, host, message, next: [...next], severity: 'attention' }
  })
}

/**
 * Warns if some members use signed login tokens (JWT), and others etcd's simple ones. That can also happen after `auth`
 * was removed from the inventory, so it needs no reading of the users.
 */
export function mixedTokenWarnings({ observed }: StatusFacts): StatusWarning[] {
  const { signed, simple } = tokenKinds(observed)
  if (signed.length === 0 || simple.length === 0) return []
  return [
    {
      code: 'guessable-tokens',
      host: simple.join(', '),
      message: `the members differ in their login tokens: with authentication on, these ${guessableTokens}`,
      next: [`restart the remaining members: ${suggest`up`}`],
      severity: 'attention',
    },
  ]
}

function tokenWarnings(facts: StatusFacts): StatusWarning[] {
  const { cluster, observed } = facts
  const { signed, simple } = tokenKinds(observed)
  if (signed.length > 0) return mixedTokenWarnings(facts)
  const hasPasswords = Object.values(cluster.auth?.users ?? {}).some(({ password }) => password !== undefined)
  if (!hasPasswords || simple.length === 0 || !atLeast(cluster.version, '3.4')) return []
  const setsAuthToken = cluster.nodes.some(({ settings }) => settings['auth-token'] !== undefined)
  return [
    {
      code: 'simple-tokens',
      host: undefined,
      message: "logins with a password do not survive a restart of a member, because it uses etcd's simple tokens",
      next: [
        `${setsAuthToken ? 'remove auth-token from settings, then ' : ''}change to signed tokens: ${suggest`auth enable`}`,
        ...(hasPatroniUser(cluster.auth) ? [`but check your Patroni first: ${oldPatroniCaveat}`] : []),
      ],
      severity: 'note',
    },
  ]
}
