import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { logsInByCertificate } from '#deployed/login/layout.ts'
import { atLeast, compareVersions } from '#etcd/releases/versions.ts'
import { reachedHosts } from '#observe/state.ts'
import { certificatesIn } from '#preflight/certificates/pki-match.ts'
import { advisoriesOf } from '#preflight/releases/advisories.ts'
import type { StatusFacts, StatusWarning } from '#session/status-section.ts'
import { guessableTokens, tokenKinds } from '../tokens/kinds.ts'
import { hasPatroniUser, oldPatroniCaveat } from '../tokens/old-patroni.ts'
import type { FoundAuth } from '../users/read.ts'

export function authWarnings(facts: StatusFacts, { isOn, users }: FoundAuth): StatusWarning[] {
  return isOn
    ? [...bypassWarnings(facts), ...memberLoginWarnings(facts, users), ...tokenWarnings(facts)]
    : [offWarning()]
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

/** At the JSON gateway, a request with no token and no Accept header acts as the user of the server certificate. */
function memberLoginWarnings({ cluster, observed }: StatusFacts, users: FoundAuth['users']): StatusWarning[] {
  if (!logsInByCertificate(cluster)) return []
  return reachedHosts(observed).flatMap(([host, on]) => {
    const cn = certificatesIn(on, on.process?.environment['ETCD_CLIENT_CERT_FILE'] ?? layoutOf(cluster).serverCert)[0]
      ?.name.cn
    if (cn === undefined || (users.get(cn) ?? []).length === 0) return []
    return {
      code: 'member-is-user',
      host,
      message: `every client can act as the user ${cn} at the JSON gateway, because the member's certificate has this common name`,
      next: [`rename the user; or, if another tool has issued the certificate, replace it: ${suggest`rotate-certs`}`],
      severity: 'attention',
    }
  })
}

/** The members also differ after `auth` was removed from the inventory, so this needs no reading of the users. */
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
  const isOwn = cluster.nodes.some(({ settings }) => settings['auth-token'] !== undefined)
  return [
    {
      code: 'simple-tokens',
      host: undefined,
      message: "logins with a password do not survive a restart of a member, because it uses etcd's simple tokens",
      next: [
        `${isOwn ? 'remove auth-token from settings, then ' : ''}change to signed tokens: ${suggest`auth enable`}`,
        ...(hasPatroniUser(cluster.auth) ? [`but check your Patroni first: ${oldPatroniCaveat}`] : []),
      ],
      severity: 'note',
    },
  ]
}
