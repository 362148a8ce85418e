import { suggest } from '#base/suggest.ts'
import { logsInByCertificate, needsPassword } from '#deployed/login/layout.ts'
import { root } from '#inventory/auth-names.ts'
import type { Cluster } from '#inventory/model.ts'
import type { StatusWarning } from '#session/status-section.ts'
import type { LoginReading } from './read.ts'

/** A user as whom a caller keeps trying to log in. */
export interface FailingLogin {
  user: string
  /**
   * There is evidence that the caller is a real client. Otherwise it may be anybody who reaches the port, and raises no
   * alarm.
   */
  isClient: boolean
}

export interface KnownUsers {
  /** The users that etcd has. */
  users: ReadonlyMap<string, unknown>
  /** For each user, when a command has changed its password or deleted it. */
  ended: ReadonlyMap<string, number>
}

/** Finds the logins that fail now, and have failed for longer than a mistyped password or a client's restart explains. */
export function failingLogins(
  cluster: Pick<Cluster, 'tls' | 'auth'>,
  { users, ended }: KnownUsers,
  { atMs, failures }: LoginReading,
): FailingLogin[] {
  return [...Map.groupBy(failures, ({ user }) => user)].flatMap(([user, attempts]) => {
    const invalidatedAtMs = ended.get(user)
    // Ignore unknown users, and also root if our own scripts log in with passwords, as they try each one that they
    // have.
    if (invalidatedAtMs === undefined && (!users.has(user) || (user === root && needsPassword(cluster)))) return []
    const times = attempts.map((each) => each.atMs).filter((each) => each > (invalidatedAtMs ?? 0))
    const series = seriesUntil(atMs, times)
    const lastsMs = (series[0] ?? 0) - (series.at(-1) ?? 0)
    if (series.length < 3 || lastsMs < minSeriesMs) return []
    // If etcd requires certificates, every caller has one of ours, so one that keeps failing counts as a client.
    return {
      user,
      isClient: invalidatedAtMs !== undefined || (logsInByCertificate(cluster) && lastsMs >= minClientSeriesMs),
    }
  })
}

export function failingLoginWarning({ user, isClient }: FailingLogin): StatusWarning {
  const caller = isClient ? 'a client' : 'a caller, which may be no client,'
  return {
    code: 'login-failing',
    host: undefined,
    message: `${caller} keeps failing to log in as ${user}`,
    next: ['give it a current user and password, and reload or restart it', `to see the users: ${suggest`auth list`}`],
    severity: isClient ? 'attention' : 'note',
  }
}

/** The attempts since the last silence, the newest first. */
function seriesUntil(nowMs: number, times: readonly number[]): number[] {
  const sorted = times.toSorted((a, b) => b - a)
  const end = sorted.findIndex((atMs, index) => (sorted[index - 1] ?? nowMs) - atMs > silenceMs)
  return end === -1 ? sorted : sorted.slice(0, end)
}

/** A gap of this length ends a series of attempts. It is three cycles of Patroni, which take 10 s by default. */
const silenceMs = 30_000
/** A shorter series may be a mistyped password, or a client that is restarting. */
const minSeriesMs = 15_000
/** From this length on, a caller with a certificate counts as a client, even if no command has changed its user. */
const minClientSeriesMs = 60_000
