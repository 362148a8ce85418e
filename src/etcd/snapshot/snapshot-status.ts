import { fstatSync } from 'node:fs'

import { BrokenDatabase } from './bbolt-bytes.ts'
import { bytesOf } from './file-bytes.ts'
import type { Report, SummedRevision } from './jobs.ts'
import { knownFacts } from './known-facts.ts'
import { runJob } from './run-job.ts'
import { compactedRevision, type SnapshotContents } from './snapshot-contents.ts'
import { withSnapshotFileSync, badChecksumError, withSnapshotFile, type OpenFile } from './snapshot-file.ts'
import type { KeysHash } from './snapshot-hash.ts'
import { pageBytes, sumBytes } from './snapshot-sum.ts'

export type { SummedRevision } from './jobs.ts'

export interface SnapshotStatus extends SnapshotContents {
  /** Absolute path. */
  file: string
  /** Size of the file, with the checksum at its end. */
  sizeBytes: number
  /** SHA-256 of the whole file. */
  sha256: string
  /** The checksum at its end is correct. False for a copy of a member's own file, which has none. */
  isProven: boolean
}

/**
 * The facts about a snapshot that a restore needs. The contents are optional, because etcd's own tool may be able to
 * restore a file that this code cannot read.
 */
export type SnapshotToRestore = Pick<SnapshotStatus, 'file' | 'sizeBytes' | 'sha256' | 'isProven'> &
  Partial<SnapshotContents>

export interface ReadOptions {
  /** Accepts a file without checksum. */
  skipHashCheck?: boolean
  /** If false, `totalKeys` may be null. To count the keys, all must be kept in memory. */
  countsKeys?: boolean
  signal?: AbortSignal
  onProgress?: (done: number, total: number) => void
  onRevision?: (revision: SummedRevision) => void
}

/** Like `snapshotStatus`, but accepts contents that this code cannot read if the checksum is correct. */
export function snapshotToRestore(file: string, options: ReadOptions): Promise<SnapshotToRestore> {
  return withSnapshotFile(file, async (open) => {
    const { fileFacts, contents } = await readSnapshot(open, options)
    if (!(contents instanceof BrokenDatabase)) return { ...fileFacts, ...contents }
    if (fileFacts.isProven) return fileFacts
    throw contents
  })
}

/** Reads a snapshot on the controller: verifies its checksum, and reads its contents. */
export function snapshotStatus(file: string, options: ReadOptions = {}): Promise<SnapshotStatus> {
  return withSnapshotFile(file, async (open) => {
    const { fileFacts, contents } = await readSnapshot(open, options)
    if (contents instanceof BrokenDatabase) throw contents
    return { ...fileFacts, ...contents }
  })
}

/**
 * Hashes all keys and values as etcd does. Returns undefined if this code cannot read the file, or if it has too many
 * keys.
 */
export function readKeysHash(
  file: string,
  { signal, onProgress }: Pick<ReadOptions, 'signal' | 'onProgress'> = {},
): Promise<KeysHash | undefined> {
  return withSnapshotFile(file, async ({ descriptor }) => {
    const { size } = fstatSync(descriptor)
    // Leave out the checksum after the last whole page.
    const input = { descriptor, sizeBytes: size - (size % pageBytes) }
    // The job reads a compacted database twice, so the progress may start again at 0.
    const onReport = (report: Report): void =>
      void ('readBytes' in report && onProgress?.(report.readBytes % size, size))
    try {
      return (knownFacts(descriptor).keysHash ??= await runJob('keysHash', input, { signal, onReport }))
    } catch (error) {
      if (error instanceof BrokenDatabase) return undefined
      throw error
    }
  })
}

/** The revision that a member with this data reports. An empty cluster is at revision 1. */
export function servedRevision({
  file,
  revision,
  totalSizeBytes,
}: Pick<SnapshotStatus, 'file' | 'revision' | 'totalSizeBytes'>): number {
  return withSnapshotFileSync(file, ({ descriptor }) =>
    Math.max(1, revision, compactedRevision(bytesOf(descriptor), totalSizeBytes)),
  )
}

/** Computes the checksum and reads the contents in two parallel jobs. `knownFacts` caches both for this process. */
async function readSnapshot(open: OpenFile, options: ReadOptions) {
  const { skipHashCheck = false, countsKeys = true, signal, onProgress, onRevision } = options
  const { path, descriptor } = open
  const cached = knownFacts(descriptor)
  const { size: sizeBytes } = fstatSync(descriptor)
  // A snapshot consists of whole pages, followed by a SHA-256.
  const hasSum = sizeBytes % pageBytes === sumBytes
  // `skipHashCheck` only excuses a missing checksum. One that exists is always verified.
  const verifiesSum = !skipHashCheck || hasSum
  if (verifiesSum && !hasSum)
    throw badChecksumError(open, sizeBytes, `its size, ${sizeBytes} bytes, is not that of a complete snapshot`)
  const stop = new AbortController()
  const readBytes = { sum: cached.sum === undefined ? 0 : sizeBytes, contents: 0 }
  const optionsOf = (job: keyof typeof readBytes) => ({
    signal: signal === undefined ? stop.signal : AbortSignal.any([signal, stop.signal]),
    onReport(report: Report): void {
      if ('revisions' in report)
        for (const each of report.revisions) onRevision?.({ ...each, key: Buffer.from(each.key, 'latin1') })
      else if ('readBytes' in report) {
        readBytes[job] = report.readBytes
        // Show the progress of the slower job.
        onProgress?.(Math.min(readBytes.sum, readBytes.contents), sizeBytes)
      }
    },
  })

  async function verify(): Promise<string> {
    const { broken, sha256 } = (cached.sum ??= await runJob('sum', { descriptor, sizeBytes }, optionsOf('sum')))
    if (verifiesSum && broken !== undefined) throw badChecksumError(open, sizeBytes, broken)
    return sha256
  }

  async function readContents(): Promise<SnapshotContents | BrokenDatabase> {
    const listsRevisions = onRevision !== undefined
    const input = { descriptor, sizeBytes: verifiesSum ? sizeBytes - sumBytes : sizeBytes, listsRevisions, countsKeys }
    try {
      if (cached.contents !== undefined && !listsRevisions) return cached.contents
      const contents = await runJob('contents', input, optionsOf('contents'))
      if (countsKeys) cached.contents = contents
      return contents
    } catch (error) {
      // Return the error instead of throwing it, so that a wrong checksum can be reported as the cause.
      if (error instanceof BrokenDatabase) return error
      throw error
    } finally {
      readBytes.contents = sizeBytes
    }
  }

  const both = [verify(), readContents()] as const
  try {
    const [sha256, contents] = await Promise.all(both)
    return { fileFacts: { file: path, sizeBytes, sha256, isProven: verifiesSum }, contents }
  } finally {
    // If one job has failed, end the other one before the caller closes the file.
    stop.abort()
    await Promise.allSettled(both)
  }
}
