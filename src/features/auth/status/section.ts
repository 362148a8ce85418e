import { atLeast, compareVersions } from '../../../etcd/releases/versions.ts'
import { reachedHosts } from '../../../observe/state.ts'
import { advisoriesOf } from '../../../preflight/releases/advisories.ts'
import type { StatusFacts, StatusSection, StatusWarning } from '../../../session/status-section.ts'
import { countText } from '../../../ui/units.ts'
import { driftOf, type AuthDrift } from './drift.ts'
import type { AuthReading } from './read.ts'
import { driftLines } from './text.ts'

export interface AuthStatus extends AuthDrift {
  /** Whether authentication is on. */
  enabled: boolean | null
  /** The number of users in etcd, with root. */
  users: number | null
}

interface Json {
  auth?: AuthStatus
}

export const authSection: StatusSection<Json, AuthReading | undefined> = {
  read: async (context, pki, observed) => {
    const { auth } = context.cluster
    return auth && (await import('./read.ts')).readForStatus(context, auth, pki, observed)
  },
  evaluate(facts, reading) {
    if (reading === undefined) return { json: {} }
    if ('why' in reading) {
      const notChecked = [{ what: 'users and roles', why: reading.why }]
      return { json: { auth: { enabled: null, users: null, differences: [], notChecked } } }
    }
    const { isOn, users } = reading.found
    const warnings = isOn ? [...bypassWarnings(facts), ...tokenWarnings(facts)] : [offWarning]
    return { json: { auth: { enabled: isOn, users: users.size, ...driftOf(reading) } }, warnings }
  },
  needsAttention: ({ auth }) => (auth?.differences.length ?? 0) > 0,
  lines: ({ auth }, colors) => (auth === undefined ? [] : driftLines(auth, colors)),
  summary: ({ auth }) =>
    auth?.enabled === true ? `authentication is on, with ${countText(auth.users ?? 0, 'user')}` : undefined,
}

const offWarning: StatusWarning = {
  code: 'auth-off',
  host: undefined,
  message: 'the inventory has auth, but authentication is off: every client may read and change all keys',
  next: ['turn it on: etcd-deploy auth enable'],
  needsAttention: true,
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
    }
  })
}

function tokenWarnings({ cluster, observed }: StatusFacts): StatusWarning[] {
  const hasPasswords = Object.values(cluster.auth?.users ?? {}).some(({ password }) => password !== undefined)
  const isSimple = reachedHosts(observed).some(
    ([, { process, found }]) =>
      found === undefined && process !== undefined && !(process.environment['ETCD_AUTH_TOKEN'] ?? '').startsWith('jwt'),
  )
  if (!hasPasswords || !isSimple || !atLeast(cluster.version, '3.4')) return []
  const isOwn = cluster.nodes.some(({ settings }) => settings['auth-token'] !== undefined)
  return [
    {
      code: 'simple-tokens',
      host: undefined,
      message: "logins with a password do not survive a restart of a member, because it uses etcd's simple tokens",
      next: [
        `${isOwn ? 'remove auth-token from settings, then ' : ''}change to signed tokens: etcd-deploy auth enable`,
      ],
    },
  ]
}
