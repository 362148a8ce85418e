import { wait } from '#base/wait.ts'
import { task } from '#engine/task.ts'
import { readClients } from '#observe/clients/read.ts'
import type { PkiStore } from '#pki/store.ts'
import type { Session } from '#session/session.ts'
import { failingLogins, failingLoginWarning } from '../logins/failing.ts'
import { invalidatedLogins } from '../logins/invalidated.ts'
import { readFailedLogins } from '../logins/read.ts'
import { keepsRefusing, refusedWarning } from '../switch/refused-requests.ts'
import type { Consent } from './consent.ts'

/** Applies changes of users or roles. Warns and returns true if etcd refuses a client since then. */
export async function applyAndWatchClients(
  session: Session,
  { endsLoginOf, takesAccess }: Consent,
  apply: () => Promise<void>,
): Promise<boolean> {
  const { connections } = await readClients(session)
  const store = await session.state.openPki()
  // How long to watch etcd's count of refused requests. If a user loses a permission, wait long enough for clients that
  // send a request only every few seconds.
  const pace = takesAccess ? 'also slow clients' : 'busy clients'
  // Refusals after the change mean something only if clients are connected, and were not refused before it.
  const canBlameChange = connections.length > 0 && !(await keepsRefusing(session, pace))
  await apply()
  if (endsLoginOf.length > 0 && (await warnOfFailingLogins(session, store, endsLoginOf))) return true
  if (!canBlameChange || !(await keepsRefusing(session, pace))) return false
  const fix = 'give each client the permissions that it needs, and restart each one that has a password'
  session.emit(refusedWarning(session.cluster, connections, fix))
  return true
}

/**
 * Watches the logins as these users, whose passwords have just stopped working. Warns and returns true if they keep
 * failing, and returns false once none has failed for a while.
 */
function warnOfFailingLogins(session: Session, store: PkiStore | undefined, users: string[]): Promise<boolean> {
  const { cluster, emit, signal } = session
  const begunMs = Date.now()
  const recorded = invalidatedLogins(store)
  const endedAtMs = new Map(users.map((user) => [user, recorded.get(user) ?? begunMs]))
  return task(emit, { id: 't-logins', what: 'watch for clients that fail to log in' }, async () => {
    for (;;) {
      await wait(intervalMs, signal)
      const reading = await readFailedLogins(session)
      // With no other users given, only the failed logins of those in `ended` count.
      const failing = failingLogins(cluster, { users: new Map(), ended: endedAtMs }, reading)
      for (const { code, message, next } of failing.map(failingLoginWarning))
        emit({ type: 'warning', ...(code !== undefined && { code }), message, next })
      if (failing.length > 0) return true
      const lastMs = Math.max(
        begunMs,
        ...reading.failures.flatMap(({ user, atMs }) => (endedAtMs.has(user) ? atMs : [])),
      )
      if (reading.atMs - lastMs < quietMs && reading.atMs - begunMs < maxWatchMs) continue
      const message = 'could not check for failed logins: the log of the member is unknown, or omits warnings'
      if (reading.unread.length > 0)
        emit({ type: 'warning', code: 'clients-unknown', host: reading.unread.join(', '), message })
      return false
    }
  })
}

/** Longer than a cycle of Patroni, which takes 10 s by default. */
const quietMs = 15_000
const maxWatchMs = 60_000
const intervalMs = 4000
