import { rmSync } from 'node:fs'
import { basename, dirname } from 'node:path'
import { pipeline } from 'node:stream/promises'

import { renamePath } from '#base/durable-files.ts'
import { DeployError } from '#base/errors.ts'
import { createSecretFile, prepareSecretFile } from '#base/secret-files.ts'
import { suggest } from '#base/suggest.ts'
import { changeRecords } from '#etcd/snapshot/changes.ts'
import { writeContinued } from '#etcd/snapshot/continued-file.ts'
import { reservePartFile } from '#transfer/part-files.ts'
import { LeaseUses } from './leases.ts'
import type { Journal } from './read/journal.ts'
import { findTtls, type Guess, type TtlSearch } from './ttls.ts'

/** A backup (`base`), the journal of the changes after it, and the `revision` up to which to replay them. */
export interface Replay extends TtlSearch {
  /** The snapshot to write. It is replaced if it exists. */
  file: string
  /** Receives the bytes of the changes that were read. */
  onProgress?: (done: number, total: number) => void
}

/**
 * Writes the snapshot that the cluster would have given at a later revision, and returns the TTLs that were guessed.
 * The events of a watch are the records that etcd stores, so they are written directly. Replaying them through etcd
 * would need a round trip for each revision, and let leases expire meanwhile.
 */
export async function replayJournal(replay: Replay): Promise<Guess[]> {
  const { base, journal, revision, file, signal, onProgress } = replay
  const recordedTtls = new Map<bigint, number>()
  const uses = new LeaseUses()
  async function* records(): AsyncGenerator<Buffer> {
    let doneBytes = 0
    for await (const events of journal.events(base.revision + 1, revision, (id, ttlS) => recordedTtls.set(id, ttlS))) {
      uses.add(events)
      const bytes = changeRecords(events)
      const share = ((events.at(-1)?.modRevision ?? revision) - base.revision) / (revision - base.revision)
      doneBytes += bytes.length
      onProgress?.(doneBytes, Math.round(doneBytes / share))
      yield bytes
    }
  }
  // Two temporary files: the new records, and the finished snapshot. `false`: do not resume those of an earlier run.
  const { path: changes } = await reservePartFile(dirname(file), 'changes', false)
  const { path: part } = await reservePartFile(dirname(file), 'replay', false)
  try {
    await pipeline(records, (await createSecretFile(changes)).createWriteStream(), { signal })
    // An event has only the ID of its lease, but a snapshot needs the TTL too.
    const { ttls, guesses } = await findTtls(replay, uses, recordedTtls)
    const result = await writeContinued({ base: base.file, changes, file: part }, { revision, ttls }, signal)
    if ('misfit' in result) throw misfit(base.file, result.misfit)
    prepareSecretFile(file)
    renamePath(part, file)
    return guesses
  } catch (error) {
    if ((error as NodeJS.ErrnoException).syscall === undefined) throw error
    throw new DeployError({
      message: `the replay cannot write ${file}`,
      answered: (error as Error).message,
      next: `make room in ${dirname(file)} for the database and the unpacked journal, then run the same command again`,
    })
  } finally {
    for (const path of [changes, part]) rmSync(path, { force: true })
  }
}

function misfit(base: string, revision: number): DeployError {
  return new DeployError({
    code: 'journal-differs',
    message: `revision ${revision} of the journal does not follow from ${basename(base)} and the revisions before it`,
    tried: 'compare the version of each changed key with the one that it had before',
    next: [
      'a member had damaged data, or its watch has lost an event: use an earlier --revision or another backup',
      `to see what can be restored: ${suggest`backup list`}`,
    ],
  })
}

/** A rough estimate for a slow controller, without the transfer of the backup. */
export function replaySeconds(
  { segments }: Journal,
  base: { revision: number; sizeBytes: number },
  to: number,
): number {
  const needed = segments.filter(({ after, last }) => last > base.revision && after < to)
  const hosts = new Set(needed.map(({ node }) => node)).size
  const packedBytes = needed.reduce((sum, { sizeBytes }) => sum + sizeBytes / hosts, 0)
  return Math.ceil((to - base.revision) / 10_000 + packedBytes / 5e6 + base.sizeBytes / 20e6)
}
