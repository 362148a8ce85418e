import { usageError, type ExitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { CommonOptions } from '#session/options.ts'
import { withSession, type Session } from '#session/session.ts'
import { withLocks } from '#session/with-locks.ts'
import { partsOf, type SharedStateParts } from '../run/parts.ts'

/**
 * Opens the session of a `state` command, which fetches and stores the shared state itself. Fails if the inventory has
 * none.
 */
export function withStateSession(
  command: string,
  options: CommonOptions,
  work: (session: Session, parts: SharedStateParts) => Promise<ExitCode>,
): Promise<ExitCode> {
  return withSession({ command }, options, (session) => {
    if (session.cluster.state !== undefined) return work(session, partsOf(session, command))
    throw usageError(`${session.cluster.file} has no state`, [
      `add state: { passphrase: { env: 'ETCD_STATE_PASSPHRASE' } }, then run: ${suggest`up`}`,
    ])
  })
}

/** Locks the hosts and the local copy of the state, and then reads which state each host has. */
export function withStateLocked<T>(
  session: Session,
  { local, shelves, replica }: SharedStateParts,
  work: (hosts: string[]) => Promise<T>,
): Promise<T> {
  return withLocks(session, async ({ signal }) => {
    const endTurn = await local.takeTurn(signal)
    try {
      replica.held.clear()
      for (const [host, id] of await shelves.readIds()) replica.held.set(host, id)
      return await work([...replica.held.keys()])
    } finally {
      endTurn()
    }
  })
}
