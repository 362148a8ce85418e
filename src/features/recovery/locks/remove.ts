import { existsSync } from 'node:fs'

import { DeployError } from '#base/errors.ts'
import { writeRecord, type Intent } from '#engine/intent.ts'
import type { Problem } from '#engine/problem.ts'
import { combinePatches, type DatabasePatch } from '#etcd/snapshot/bbolt-patch.ts'
import { changesAfter, removalPatch, storedRevision, type Lock } from '#etcd/snapshot/locks.ts'
import { readSnapshot } from '#features/past/api.ts'
import type { NodeName } from '#inventory/model.ts'
import { unlessFailing, type PageReader } from '#observe/data/read-pages.ts'
import { contextOf, type Session } from '#session/session.ts'
import { withLocks } from '#session/with-locks.ts'
import { findSource } from '../on-hosts/find-source.ts'
import { findFile, type HostFile } from '../on-hosts/host-file.ts'
import { namesOf } from '../restore/members.ts'
import { restorationOf, type Restoration } from '../restore/recorded.ts'
import type { Leave } from '../restore/run.ts'
import { patchOnHost, restoredDatabase } from '../users/patch.ts'
import { databasesOn, readPages, type Place } from '../users/read.ts'
import { ageOf, currentLocks, hasSameHolder, keysWithout, queueOf, recordedLocks, removalOf, toBits } from './decide.ts'
import { namesText } from './messages.ts'
import type { ReadLocks } from './stored.ts'

// The data is patched before a member has run with it, so no client ever sees an old lock or lease.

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
  const why =
    presentAt === undefined
      ? 'the data has become older than their TTL'
      : 'they have changed before the old cluster stopped'
  session.emit({
    type: 'warning',
    code: 'locks-left-out',
    message: `further locks are left out, because ${why}: ${namesText(keysWithout(before, checked))}`,
  })
  return final
}

/** For a snapshot that every member gets. The result includes the patch `earlier`. */
export async function locksForAll(
  session: Session,
  recorded: Restoration,
  readLocks: ReadLocks,
  { file, patch: earlier }: { file: string; patch: DatabasePatch | undefined },
): Promise<DatabasePatch | undefined> {
  // Rescued data is that of the new cluster, which has never had the old locks.
  if (recorded.locks === undefined || recorded.rescued !== undefined) return earlier
  const stored = await readLocks({ file })
  const removal = removalOf(stored, recorded.locks, recorded.raise ?? 0)
  return readPages(session, { file }, (read, sizeBytes) =>
    combinePatches(earlier, { read, sizeBytes }, (...patched) => removalPatch(...patched, removal)),
  )
}

/** For the restored database of the first member, which sends it to the others. */
export async function locksForFirst(
  session: Session,
  recorded: Restoration,
  readLocks: ReadLocks,
  host: NodeName,
): Promise<void> {
  if (recorded.locks === undefined) return
  const stored = await readLocks(await sourceOf(session, recorded))
  const removal = removalOf(stored, recorded.locks, recorded.raise ?? 0)
  const database = await restoredDatabase(session, host)
  const patch = await readPages(session, database, (...pages) => removalPatch(...pages, removal))
  const about = { what: 'delete the locks in the restored data', why: 'their holders must notice the restore' }
  if (patch !== undefined) await patchOnHost(session, database, patch, about)
}

/** Prefers the file on the controller, which is faster to read. */
async function sourceOf(session: Session, recorded: Restoration): Promise<Place> {
  const { onHost, source: { file = '', sha256 } = {} } = recorded
  if (onHost === undefined || (existsSync(file) && (await isUnchanged(session, file, sha256)))) return { file }
  return findSource(session, onHost, recorded)
}

async function isUnchanged(session: Session, file: string, sha256: string | undefined): Promise<boolean> {
  const found = await unlessFailing(session, readSnapshot(session, file, { skipHashCheck: true }))
  return found !== undefined && found.sha256 === sha256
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
