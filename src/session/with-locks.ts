import { releasingLocksAfter, takeLocks, type Locks } from '#engine/locks.ts'
import type { Observer } from '#engine/run-context.ts'
import { contextOf, type Session } from './session.ts'

/**
 * Holds the locks of all hosts for work without stages. The signal of `locked` also aborts if a lock is lost.
 * The `probes` run in the command that takes a lock, and `work` gets their readings.
 */
export async function withLocks<T>(
  session: Session,
  work: (locked: Session, readings: Locks['readings']) => Promise<T>,
  probes: Observer['probes'] = () => [],
): Promise<T> {
  const locks = await takeLocks(session.connections, session.fence, { ...contextOf(session), probes })
  const signal = AbortSignal.any([session.signal, locks.lost])
  return releasingLocksAfter(locks, async () => work({ ...session, signal }, locks.readings))
}

/** Keeps the locks between the parts of `work` that take them, so that no other run can act in between. */
export function keepingLocks<T>({ keptLocks }: Session, work: () => Promise<T>): Promise<T> {
  return keptLocks?.during(work) ?? work()
}
