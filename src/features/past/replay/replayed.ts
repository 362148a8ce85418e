import { randomBytes } from 'node:crypto'
import { rmSync } from 'node:fs'
import { join } from 'node:path'

import { DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { task } from '#engine/task.ts'
import { readPresentKeysHash } from '#etcd/snapshot/continued-file.ts'
import type { SnapshotToRestore } from '#etcd/snapshot/snapshot-status.ts'
import { reachFrom, replayJournal, type Guess, type Journal, type TtlSources } from '#features/journal/api.ts'
import type { Session } from '#session/session.ts'
import { namesText } from '#ui/key-names.ts'
import { cleanLine } from '#ui/text.ts'
import { countText } from '#ui/units.ts'
import type { Archive } from '../archive.ts'
import type { BackupJson } from '../backups/backup-model.ts'
import type { Point, Replayed } from '../point.ts'
import { readSnapshot, revisionOfFile } from '../read-snapshot.ts'
import { ttlSources } from './ttl-sources.ts'

/**
 * Makes a snapshot of a point in time by replaying the journal (the saved log of writes) onto a backup. A test names
 * its own `testFile`. Otherwise the file stays in the directory for snapshots, as a resumed restore needs it.
 */
async function replayed(
  session: Session,
  point: Point,
  replay: Replayed,
  testFile?: string,
): Promise<SnapshotToRestore> {
  const { cluster, emit } = session
  const { archive, backup } = point
  const file = testFile ?? join(session.state.snapshotFolder(), `${backup.name}-to-${replay.revision}.db`)
  const sources = ttlSources(session, point, replay.revision, testPath(session))
  const guesses = await replayInto(session, archive, backup, { ...replay, file, sources }).catch((error: unknown) => {
    if (error instanceof DeployError && error.code.startsWith('journal-'))
      error.next.push('for the backup alone, without --at and --revision: add --no-journal')
    throw error
  })
  const snapshot = await readSnapshot(session, file)
  if (guesses.length > 0)
    emit({
      type: 'warning',
      code: 'ttl-guessed',
      ...guessesWarning(guesses, testFile === undefined ? file : undefined),
    })
  if (snapshot.authEnabled === true || cluster.auth !== undefined)
    emit({
      type: 'warning',
      message: `the journal has no users, roles and passwords, so the data has those of ${backup.name} (${backup.time})`,
      next: ['a restore replaces them with those of the present cluster or the inventory, and says how they differ'],
    })
  return snapshot
}

/**
 * The warning about leases whose TTL no source knew, so that the replay had to guess it. A key with a short lease
 * counts as a lock, which a restore may leave out. `file` is the replayed snapshot if it is made for a restore, and
 * still has these keys.
 */
export function guessesWarning(
  guesses: readonly Guess[],
  file: string | undefined,
): { message: string; next: string[] } {
  const locks = guesses.flatMap((guess) => guess.locks)
  const again = 'after the restore, let the clients write these keys again with new leases'
  if (locks.length === 0 || file === undefined) return { message: guessesText(guesses), next: [again] }
  return {
    message: `${guessesText(guesses)}; with a guess of up to 5 minutes, these keys count as locks, which the restore may leave out: ${namesText(locks)}`,
    next: [
      again,
      `if a key is no lock, read its value and put it back: ${suggest`keys get KEY --from ${file}`}`,
      'with --allow-old-locks, these keys come back, but expire after the guessed TTL unless their clients renew them',
    ],
  }
}

const maxListedGuesses = 8

function guessesText(guesses: readonly Guess[]): string {
  const keysIn = (some: readonly Guess[]): string =>
    countText(
      some.reduce((sum, { keys }) => sum + keys, 0),
      'key',
    )
  const listed = guesses.slice(0, maxListedGuesses).map((guess) => {
    const { prefix, leastS, mostS } = guess
    return `${keysIn([guess])} under ${cleanLine(prefix, 80)} (${leastS === mostS ? '' : `${leastS} to `}${mostS} s)`
  })
  if (guesses.length > maxListedGuesses) listed.push(`${keysIn(guesses.slice(maxListedGuesses))} elsewhere`)
  return `the TTL of ${keysIn(guesses)} is unknown, so they may expire too early or too late; the guesses: ${listed.join(', ')}`
}

/** A unique path for a temporary snapshot. The caller deletes the file. */
export function testPath({ state }: Session): string {
  return join(state.snapshotFolder(), `replay.test-${randomBytes(4).toString('hex')}.db`)
}

/**
 * Verifies the journal between two backups: the earlier one with the journal must have the keys, values, revisions and
 * leases of the later one. Uses the backup of the point and the next one, or else the one before it.
 */
export async function verifyJournal(session: Session, { archive, backup, replay }: Point): Promise<void> {
  const { emit, signal } = session
  const journal = replay?.journal ?? (await archive.journal(backup.clusterId))
  if (journal.spans.length === 0) return
  const pair = pairAround(archive.backups, journal, backup)
  if (pair === undefined)
    return emit({
      type: 'note',
      message: 'the journal was not compared with a later backup: it joins no two backups here yet',
    })
  const [earlier, later] = pair
  const file = testPath(session)
  try {
    const { revision, hash } = await archive.withFile(later, async (snapshot) => ({
      revision: revisionOfFile(snapshot),
      hash: await readPresentKeysHash(snapshot.file, signal),
    }))
    await replayInto(session, archive, earlier, { journal, revision, file })
    const replayedText = `at revision ${revision}, ${earlier.name} with the journal`
    if ((await readPresentKeysHash(file, signal)) !== hash)
      throw new DeployError({
        code: 'journal-differs',
        message: `${replayedText} has other keys, values or revisions than ${later.name}`,
        next: [
          `compare the data of all members: ${suggest`status --deep`}`,
          `then save new backups: ${suggest`backup now`}`,
        ],
      })
    emit({ type: 'note', message: `${replayedText} has the same keys, values and revisions as ${later.name}` })
  } finally {
    rmSync(file, { force: true })
  }
}

/**
 * Returns `backup` and its next or previous backup, the older first, if the journal joins them without a gap. `all` has
 * the newest first. `reachFrom` gives the last revision to which the journal leads from another.
 */
function pairAround(
  all: readonly BackupJson[],
  { spans }: Journal,
  backup: BackupJson,
): [BackupJson, BackupJson] | undefined {
  const clusterBackups = all.filter(({ clusterId, suspect }) => clusterId === backup.clusterId && suspect === null)
  const next = clusterBackups.findLast(({ revision }) => revision > backup.revision)
  if (next !== undefined && reachFrom(spans, backup.revision) >= next.revision) return [backup, next]
  const before = clusterBackups.find(({ revision }) => revision < backup.revision)
  return before !== undefined && reachFrom(spans, before.revision) >= backup.revision ? [before, backup] : undefined
}

function replayInto(
  { emit, signal }: Session,
  archive: Archive,
  backup: BackupJson,
  replay: Omit<Replayed, 'timeMs'> & { file: string; sources?: TtlSources },
): Promise<Guess[]> {
  return archive.withFile(backup, (snapshot) =>
    task(emit, { id: 'replay', what: `replay the journal up to revision ${replay.revision}` }, (onProgress) => {
      const base = {
        file: snapshot.file,
        revision: revisionOfFile(snapshot) || backup.revision,
        timeMs: Date.parse(backup.time),
      }
      return replayJournal({ ...replay, base, signal, onProgress })
    }),
  )
}

/**
 * Returns a file on the controller with the data of a point. Returns undefined for a plain backup on a host, which can
 * be restored without a download. `archive.copies` is set if the backups are in a local directory.
 */
export async function localData(session: Session, point: Point, file?: string): Promise<SnapshotToRestore | undefined> {
  const { archive, backup, replay } = point
  if (replay !== undefined) return replayed(session, point, replay, file)
  return archive.copies && archive.withFile(backup, (snapshot) => Promise.resolve(snapshot))
}
