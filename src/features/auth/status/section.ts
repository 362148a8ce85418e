import type { StatusSection } from '#session/status-section.ts'
import { countText } from '#ui/units.ts'
import { failingLogins, failingLoginWarning } from '../logins/failing.ts'
import { driftOf, type AuthDrift } from './drift.ts'
import type { AuthReading } from './read.ts'
import { driftLines } from './text.ts'
import { authWarnings, mixedTokenWarnings } from './warnings.ts'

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
    if (reading === undefined) return { json: {}, warnings: mixedTokenWarnings(facts) }
    if ('why' in reading) {
      const notChecked = [{ what: 'users and roles', why: reading.why }]
      return {
        json: { auth: { enabled: null, users: null, differences: [], notChecked } },
        warnings: mixedTokenWarnings(facts),
      }
    }
    const { isOn, users } = reading.currentAuth
    const { logins, ended } = reading
    const failing = isOn ? failingLogins(facts.cluster, { users, ended }, logins) : []
    const warnings = [...failing.map(failingLoginWarning), ...authWarnings(facts, reading.currentAuth)]
    const drift = driftOf(reading)
    if (isOn && logins.unread.length > 0)
      drift.notChecked.push({
        what: 'failed logins',
        why: `the log of ${logins.unread.join(', ')} is unknown, or omits warnings`,
      })
    return { json: { auth: { enabled: isOn, users: users.size, ...drift } }, warnings }
  },
  needsAttention: ({ auth }) => auth !== undefined && (auth.enabled === null || auth.differences.length > 0),
  lines: ({ auth }, colors) => (auth === undefined ? [] : driftLines(auth, colors)),
  summary: ({ auth }) =>
    auth?.enabled === true ? `authentication is on, with ${countText(auth.users ?? 0, 'user')}` : undefined,
}
