import { isDeepStrictEqual } from 'node:util'

import { DeployError } from '#base/errors.ts'
import { writeRecord, type LocatedRecord } from '#engine/located-record.ts'
import type { Problem } from '#engine/problem.ts'
import { changesAfter, storedRevision, type Lock, type Removal } from '#etcd/snapshot/locks.ts'
import { findAppliedCopy, findFile, readDatabasesOn, readPages, type HostFile } from '#observe/data/host-file.ts'
import { unlessFailing, type PageReader } from '#observe/data/read-pages.ts'
import { contextOf, type Session } from '#session/session.ts'
import { withLocks } from '#session/with-locks.ts'
import { namesText } from '#ui/key-names.ts'
import { findSourceLocation } from '../on-hosts/find-source.ts'
import { namesOf } from '../restore/members.ts'
import { restorationOf, type Restoration } from '../restore/recorded.ts'
import { leaveUrgentTasks } from '../restore/tasks.ts'
import type { LockContext } from './context.ts'
import {
  ageOf,
  currentLocks,
  hasSameHolder,
  keysWithout,
  queueOf,
  recordedLocks,
  removalOf,
  toBits,
  type RecordedLocks,
} from './current.ts'
import { moreLocksLeftOut } from './messages.ts'
import { readPresentLocks } from './present.ts'
import type { ReadLocks, StoredLocks } from './stored.ts'

/**
 * Restored data may contain locks (keys with a short lease) that have been released or taken over since. A restore
 * leaves these out, and records which locks stay.
 *
 * This function repeats that check after the slow preparation of large data, while the old cluster still serves, so
 * that `withFinalLocks` has only the last few writes to read. Returns the changes to the restore's record.
 */
export async function withLaterLocks(context: LockContext, recorded: Restoration): Promise<Pick<Restoration, 'locks'>> {
  const { session, readLocks } = context
  const { locks, onHost } = recorded
  // This concerns only data that lies on a host (`onHost`), and locks that were compared with the running cluster.
  // `presentAt` is the revision of that comparison, and `current` has a bit for each lock that stays.
  if (onHost === undefined || locks?.presentAt === undefined || locks.current === noLockStays) return {}
  const stored = await readLocks(await findSourceLocation(session, recorded))
  const keptSoFar = { ...stored, locks: recordedLocks(stored, locks) }
  // Only the locks in `keptSoFar` matter, so `isComplete: false` skips the listing of all leases.
  const inOldCluster = await readPresentLocks(context, keptSoFar, { ttls: new Map(), isComplete: false })
  if (inOldCluster === undefined) return {}
  const stillHeld = currentLocks(keptSoFar, { present: [...inOldCluster.keys.values()], ageMs: undefined })
  if (stillHeld.length < keptSoFar.locks.length)
    session.emit(moreLocksLeftOut(keysWithout(keptSoFar.locks, stillHeld), true))
  return { locks: { current: toBits(stored, stillHeld), presentAt: inOldCluster.revision } }
}

/**
 * Checks the remaining locks a last time after the old cluster has stopped, which may have been hours ago if this run
 * resumes. All members need the same data, so the result is recorded before any member is restored.
 */
export async function withFinalLocks(
  session: Session,
  locatedRecord: LocatedRecord,
  readLocks: ReadLocks,
): Promise<LocatedRecord> {
  const { operation } = locatedRecord
  const recorded = restorationOf(operation)
  // `oldUsers.databases` are the old members' database files. `rescued` data comes from an interrupted attempt at the
  // new cluster, which has never had the old locks. etcd-deploy 1.2.0 recorded `kept` instead of `current`.
  const { locks, oldUsers } = recorded
  if (locks === undefined || (locks.current ?? locks.kept) === noLockStays || recorded.rescued !== undefined)
    return locatedRecord
  // Once a host has the restored database, the decision cannot change any more.
  if ((await readDatabasesOn(session, namesOf(session.cluster.nodes))).length > 0) return locatedRecord
  const { presentAt, timeMs } = locks
  const stored = await readLocks(await findSourceLocation(session, recorded))
  const keptSoFar = recordedLocks(stored, locks)
  const stillHeld =
    presentAt === undefined
      ? currentLocks({ ...stored, locks: keptSoFar }, { present: undefined, ageMs: ageOf(timeMs) })
      : await unchangedLocks(session, keptSoFar, oldUsers?.databases ?? [], presentAt)
  // Deleting the unchecked locks is no safer: their holders most likely still have them, and Patroni needs its lock.
  if (stillHeld === undefined) leaveUrgentTasks(session, [uncheckedWarning(keptSoFar)])
  if (stillHeld === undefined || stillHeld.length === keptSoFar.length) return locatedRecord
  // Write the bits to the field that the record already has.
  const bits = { [locks.current === undefined ? 'kept' : 'current']: toBits(stored, stillHeld) }
  const args = { ...operation.args, locks: { ...locks, ...bits } }
  const final = { ...locatedRecord, operation: { ...operation, args } }
  await withLocks(session, (locked) => writeRecord(final, contextOf(locked)))
  session.emit(moreLocksLeftOut(keysWithout(keptSoFar, stillHeld), presentAt !== undefined))
  return final
}

/**
 * Returns the locks and leases to delete from the restored data. If an earlier decision is `alreadyApplied` to the
 * data, returns only the locks that were dropped since.
 */
export async function locksToRemove(
  { locks, rescued, raise = 0 }: Restoration,
  read: () => Promise<StoredLocks>,
  alreadyApplied?: RecordedLocks,
): Promise<Removal | undefined> {
  if (locks === undefined || rescued !== undefined || isDeepStrictEqual(locks, alreadyApplied)) return undefined
  const stored = await read()
  // `raise`, the amount added to the revision, serves as a seed for new lease IDs that is the same for all members.
  if (alreadyApplied === undefined) return removalOf(stored, locks, raise)
  // The earlier decision has moved these keys to new leases, which can stay and expire without keys.
  return {
    keys: keysWithout(recordedLocks(stored, alreadyApplied), recordedLocks(stored, locks)),
    leases: new Set(),
    moves: [],
  }
}

/**
 * Returns the locks whose holders have not changed after `revision`, according to the old cluster's databases. Returns
 * undefined if no database shows these last writes.
 */
async function unchangedLocks(
  session: Session,
  locks: readonly Lock[],
  databases: readonly HostFile[],
  revision: number,
): Promise<Lock[] | undefined> {
  const copies = await Promise.all(databases.map((file) => unlessFailing(session, findAppliedCopy(session, file))))
  const tails = await Promise.all(
    [...databases, ...copies.filter((copy) => copy !== undefined)].map((file) =>
      unlessFailing(session, readLastWrites(session, file, revision)),
    ),
  )
  if (tails.every((tail) => tail === undefined)) return undefined
  const changes = Map.groupBy(
    tails.flatMap((tail) => tail ?? []),
    ({ key }) => key,
  )
  // A lock that was deleted and created again by its holder still counts, unless clients queue for it: etcd orders that
  // queue by creation, so the key has lost its place.
  return locks.filter((lock) =>
    (changes.get(lock.key) ?? []).every(
      (change) => hasSameHolder(lock, change) && (change.createRevision <= revision || queueOf(lock) === undefined),
    ),
  )
}

function uncheckedWarning(locks: readonly Lock[]): Problem {
  const message = `the last writes of the old cluster could not be read, so locks are back that may have changed hands in its last seconds: ${namesText(locks.map(({ key }) => key))}`
  const next = 'check that each of these locks has the right holder'
  return { error: new DeployError({ code: 'locks-not-read', message, next }), warning: true }
}

/**
 * Reads the writes after `revision`. Returns undefined if the database is missing or has not reached that revision.
 * Reads at most `maxTailBytes`, as the cluster is down meanwhile.
 */
async function readLastWrites(session: Session, database: HostFile, revision: number): Promise<Lock[] | undefined> {
  const file = session.connections.has(database.host) ? await findFile(session, database) : undefined
  if (file === undefined) return undefined
  const tail: PageReader<Lock[] | undefined> = (read, sizeBytes) =>
    storedRevision(read, sizeBytes) < revision ? undefined : changesAfter(read, sizeBytes, revision)
  return readPages(session, file, tail, { maxBytes: maxTailBytes })
}

/** The record has one bit for each lock that stays, in hex. */
const noLockStays = '0'

const maxTailBytes = 16 * 2 ** 20
