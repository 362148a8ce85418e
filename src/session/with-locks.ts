import { takeLocks } from '#engine/locks.ts'
import { contextOf, type Session } from './session.ts'

/** Holds the locks of all hosts for work without stages. The signal of `locked` also aborts if a lock is lost. */
export async function withLocks<T>(session: Session, work: (locked: Session) => Promise<T>): Promise<T> {
  const locks = await takeLocks(session.connections, session.fence, { ...contextOf(session), probes: () => [] })
  try {
    return await work({ ...session, signal: AbortSignal.any([session.signal, locks.lost]) })
  } finally {
    await locks.release()
  }
}
