import type { RestoreOptions } from '../restore/options.ts'
import type { Situation } from '../restore/situation.ts'
import { lockReader, type ReadLocks } from './stored.ts'

/** What the decisions about the clients' locks (keys with a short lease) need. */
export interface LockContext extends Pick<Situation, 'session' | 'observed' | 'clusterId' | 'earlier'> {
  /** Reads the locks in a database, each database only once. */
  readLocks: ReadLocks
  allowsOldLocks: boolean
  allowsRunningPatroni: boolean
}

export function lockContext(
  { session, observed, clusterId, earlier }: Situation,
  options: RestoreOptions,
): LockContext {
  return {
    session,
    observed,
    clusterId,
    earlier,
    readLocks: lockReader(session),
    allowsOldLocks: options.allowOldLocks === true,
    allowsRunningPatroni: options.allowRunningPatroni === true,
  }
}
