import { isDeepStrictEqual } from 'node:util'

import { DeployError } from '#base/errors.ts'
import { writeRecord, type Intent } from '#engine/intent.ts'
import type { Problem } from '#engine/problem.ts'
import { changesAfter, storedRevision, type Lock, type Removal } from '#etcd/snapshot/locks.ts'
import { findFile, databasesOn, readPages, type HostFile } from '#observe/data/host-file.ts'
import { unlessFailing, type PageReader } from '#observe/data/read-pages.ts'
import { contextOf, type Session } from '#session/session.ts'
import { withLocks } from '#session/with-locks.ts'
import { namesText } from '#ui/key-names.ts'
import { sourceOf } from '../on-hosts/find-source.ts'
import type { Planning } from '../plan.ts'
import { namesOf } from '../restore/members.ts'
import { restorationOf, type Restoration } from '../restore/recorded.ts'
import type { Leave } from '../restore/run.ts'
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
import { readPresent } from './present.ts'
import type { ReadLocks, StoredLocks } from './stored.ts'

/**
 * Large data takes long to prepare. Another look at the serving cluster leaves only its last writes for `withFinalLocks`.
 * Returns the changes to the record.
 */
export async function withLaterLocks(planning: Planning, recorded: Restoration): Promise<Pick<Restoration, 'locks'>> {
  const { session, readLocks } = planning
  const { locks, onHost } = recorded
  if (onHost === undefined || locks?.presentAt === undefined || locks.current === '0') return {}
  const stored = await readLocks(await sourceOf(session, recorded))
  const before = { ...stored, locks: recordedLocks(stored, locks) }
  const present = await readPresent(planning, before, { ttls: new Map(), isComplete: false })
  if (present === undefined) return {}
  const current = currentLocks(before, { present: [...present.keys.values()], ageMs: undefined })
  if (current.length < before.locks.length) session.emit(moreLocksLeftOut(keysWithout(before.locks, current), true))
  return { locks: { current: toBits(stored, current), presentAt: present.revision } }
}

/**
 * Checks the current locks once more after the end of the old cluster, which may have been hours ago if this run resumes.
 * All members need the same data: the result is recorded before any member has it, and is final afterwards.
 */
export async function withFinalLocks(
  session: Session,
  intent: Intent,
  readLocks: ReadLocks,
  leave: Leave,
): Promise<Intent> {
  const { operation } = intent
  const recorded = restorationOf(operation)
  const { locks, oldUsers } = recorded
  if (locks === undefined || (locks.current ?? locks.kept) === '0' || recorded.rescued !== undefined) return intent
  if ((await databasesOn(session, namesOf(session.cluster.nodes))).length > 0) return intent
  const { presentAt, timeMs } = locks
  const stored = await readLocks(await sourceOf(session, recorded))
  const before = recordedLocks(stored, locks)
  const checked =
    presentAt === undefined
      ? currentLocks({ ...stored, locks: before }, { present: undefined, ageMs: ageOf(timeMs) })
      : await unchangedLocks(session, before, oldUsers?.databases ?? [], presentAt)
  // Deleting the unchecked locks is no safer: their holders most likely still have them, and Patroni needs its lock.
  if (checked === undefined) leave([uncheckedWarning(before)])
  if (checked === undefined || checked.length === before.length) return intent
  const bits = { [locks.current === undefined ? 'kept' : 'current']: toBits(stored, checked) }
  const args = { ...operation.args, locks: { ...locks, ...bits } }
  const final = { ...intent, operation: { ...operation, args } }
  await withLocks(session, (locked) => writeRecord(final, contextOf(locked)))
  session.emit(moreLocksLeftOut(keysWithout(before, checked), presentAt !== undefined))
  return final
}

/** What the data must lose. With `before`, only the locks that have changed since that decision are left. */
export async function locksToRemove(
  { locks, rescued, raise = 0 }: Restoration,
  read: () => Promise<StoredLocks>,
  before?: RecordedLocks,
): Promise<Removal | undefined> {
  // Rescued data is that of the new cluster, which has never had the old locks.
  if (locks === undefined || rescued !== undefined || isDeepStrictEqual(locks, before)) return undefined
  const stored = await read()
  if (before === undefined) return removalOf(stored, locks, raise)
  // Their new leases stay, and expire without keys.
  return {
    keys: keysWithout(recordedLocks(stored, before), recordedLocks(stored, locks)),
    leases: new Set(),
    moves: [],
  }
}

/** Compares the locks with the last writes of the old cluster. Returns undefined if no database shows these writes. */
async function unchangedLocks(
  session: Session,
  locks: readonly Lock[],
  databases: readonly HostFile[],
  revision: number,
): Promise<Lock[] | undefined> {
  const tails = await Promise.all(databases.map((file) => unlessFailing(session, lastWrites(session, file, revision))))
  if (tails.every((tail) => tail === undefined)) return undefined
  const changes = Map.groupBy(
    tails.flatMap((tail) => tail ?? []),
    ({ key }) => key,
  )
  // A key that was created again has lost its place in a queue.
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

/** Returns undefined if the database is missing or lags. Gives up on a long tail, as the cluster is down meanwhile. */
async function lastWrites(session: Session, database: HostFile, revision: number): Promise<Lock[] | undefined> {
  const file = session.connections.has(database.host) ? await findFile(session, database) : undefined
  if (file === undefined) return undefined
  const tail: PageReader<Lock[] | undefined> = (read, sizeBytes) =>
    storedRevision(read, sizeBytes) < revision ? undefined : changesAfter(read, sizeBytes, revision)
  return readPages(session, file, tail, { maxBytes: maxTailBytes })
}

const maxTailBytes = 16 * 2 ** 20
