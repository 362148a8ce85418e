import { existsSync, writeSync } from 'node:fs'
import { open, rm, type FileHandle } from 'node:fs/promises'
import { basename, dirname, resolve } from 'node:path'

import { renamePath, syncPath } from '#base/durable-files.ts'
import { DeployError } from '#base/errors.ts'
import { prepareSecretFile } from '#base/secret-files.ts'
import type { Emit } from '#engine/events.ts'
import { newGrowth, setSize } from '#etcd/snapshot/growth.ts'
import { knownFacts } from '#etcd/snapshot/known-facts.ts'
import { runJob, threadFromBytes } from '#etcd/snapshot/run-job.ts'
import { snapshotStatus } from '#etcd/snapshot/snapshot-status.ts'
import type { SnapshotSum } from '#etcd/snapshot/snapshot-sum.ts'
import { bytesText } from '#ui/units.ts'
import { reservePartFile, publishPartFile, refuseExisting } from './part-files.ts'

/** Describes the download of a snapshot into the local `file`. */
export interface Receiving {
  emit: Emit
  signal?: AbortSignal
  file: string
  /** The expected size. */
  sizeBytes: number
  /**
   * If set, an interrupted download keeps its partial file under this name, and a later one with the same name resumes
   * it.
   */
  resumesAs?: string | undefined
  /**
   * Called after an interruption. Returns false if the source no longer exists, so that the partial file is of no use.
   */
  canResume?: () => boolean
  /** The source is a member's database, which has no checksum at its end. Append one, which makes it a snapshot. */
  addsChecksum?: boolean
  /** Allows replacing an existing `file`. That file stays if the download fails, or brings no valid database. */
  replaces?: boolean
  /** Creates the error for a source that arrives damaged. */
  damaged: (why: string) => SourceFailed
}

export interface Received {
  /** The absolute path. */
  file: string
  sizeBytes: number
  sha256: string
}

/** The local file that a download writes to. */
export interface GrowingFile {
  /** Includes the bytes of an interrupted download. */
  sizeBytes(): number
  /** Writes synchronously, so that a fast host cannot fill the memory. */
  write(chunk: Uint8Array): void
  /** Returns the checksums, after the last write. */
  end(): Promise<SnapshotSum>
}

/** The source is missing or damaged, so that the bytes so far are of no use. */
export class SourceFailed extends DeployError {}

/** The download was to replace an existing file, but is no valid database. So the existing file has stayed. */
export class EarlierCopyKept extends SourceFailed {}

/**
 * Receives a snapshot, whose bytes `fill` writes. They go to a partial file and are hashed meanwhile. The file gets its
 * final name only once it is verified.
 */
export async function receiveSnapshot(
  receiving: Receiving,
  fill: (local: GrowingFile) => Promise<void>,
): Promise<Received> {
  const { emit, resumesAs, addsChecksum, replaces = false } = receiving
  const file = resolve(receiving.file)
  if (!replaces) refuseExisting(file)
  const { path, handle, resumedBytes } = await openPart(file, resumesAs).catch(throwAsWriteError(file))
  const local = growingFile(handle, resumedBytes, receiving.sizeBytes, file)
  let keepsPartFile = false
  try {
    if (resumedBytes > 0) emit({ type: 'note', message: `resuming the download after ${bytesText(resumedBytes)}` })
    await fill(local).catch((error: unknown) => {
      const isInterrupted = !(error instanceof SourceFailed || error instanceof NotWritten)
      keepsPartFile =
        isInterrupted && resumesAs !== undefined && local.sizeBytes() > 0 && receiving.canResume?.() !== false
      throw error
    })
    const sum = await local.end()
    if (addsChecksum) local.write(Buffer.from(sum.sha256, 'hex'))
    else if (sum.broken !== undefined) throw receiving.damaged(sum.broken)
    if (replaces && existsSync(file)) await refuseInvalid(path, receiving)
    await syncAndPublish(handle, local.synced(), path, { file, replaces }).catch(throwAsWriteError(file))
    const sizeAndHash = { sizeBytes: local.sizeBytes(), sha256: addsChecksum ? sum.sha256WithSum : sum.sha256 }
    // Cache the checksum, so that this process need not hash the file again.
    knownFacts(handle.fd).sum = sizeAndHash
    return { file, ...sizeAndHash }
  } finally {
    await local.stop()
    await handle.close()
    if (!keepsPartFile) await rm(path, { force: true })
    else
      emit({
        type: 'note',
        message: `the same command resumes the download: ${path} has ${bytesText(local.sizeBytes())}`,
      })
  }
}

/**
 * Reads the new file before it replaces an earlier copy. A member's database has no checksum of its own, so even a
 * complete copy can be damaged.
 */
async function refuseInvalid(part: string, { file, damaged, signal }: Receiving): Promise<void> {
  await snapshotStatus(part, signal && { signal }).catch((error: unknown) => {
    if (signal?.aborted === true || !(error instanceof DeployError)) throw error
    const { host, tried } = damaged('')
    const message = `the database is damaged, so its earlier copy stays: ${file}`
    throw new EarlierCopyKept({ host, message, tried, answered: error.answered, cause: error })
  })
}

async function openPart(file: string, resumesAs: string | undefined) {
  prepareSecretFile(file)
  const { path, exists } = await reservePartFile(dirname(file), resumesAs ?? basename(file), resumesAs !== undefined)
  const handle = await open(path, exists ? 'r+' : 'wx+', prepareSecretFile(path))
  return { path, handle, resumedBytes: (await handle.stat()).size }
}

const syncEveryBytes = 64 * 2 ** 20

/**
 * Creates the `GrowingFile`. A thread hashes it close behind the writer, while its bytes are still in the kernel's
 * cache.
 */
function growingFile(handle: FileHandle, resumedBytes: number, expectedBytes: number, file: string) {
  const { fd: descriptor } = handle
  const growth = newGrowth()
  const stopped = new AbortController()
  let sizeBytes = resumedBytes
  setSize(growth, sizeBytes)
  // A small file is hashed only at the end. For a large one, `growth` tells the thread how far it may read.
  let sum =
    expectedBytes < threadFromBytes
      ? undefined
      : runJob('sum', { descriptor, sizeBytes, growth }, { signal: stopped.signal })
  sum?.catch(() => {})
  let syncedBytes = sizeBytes
  let isSyncing = false
  let syncing = Promise.resolve()
  let isComplete = false
  return {
    sizeBytes: () => sizeBytes,
    write(chunk: Uint8Array): void {
      try {
        for (let offset = 0; offset < chunk.length;)
          offset += writeSync(descriptor, chunk, offset, chunk.length - offset, sizeBytes + offset)
      } catch (error) {
        throwAsWriteError(file)(error)
      }
      sizeBytes += chunk.length
      if (!isComplete) setSize(growth, sizeBytes)
      if (isSyncing || sizeBytes - syncedBytes < syncEveryBytes) return
      // Sync in the background, so that the last sync is short. Keep a failure in `syncing`, because the kernel reports
      // it only once.
      syncedBytes = sizeBytes
      isSyncing = true
      syncing = handle.datasync().then(() => void (isSyncing = false))
      syncing.catch(() => {})
    },
    end(): Promise<SnapshotSum> {
      isComplete = true
      setSize(growth, sizeBytes, true)
      sum ??= runJob('sum', { descriptor, sizeBytes })
      return sum.catch(throwAsWriteError(file))
    },
    synced: () => syncing,
    async stop(): Promise<void> {
      stopped.abort()
      await Promise.allSettled([sum, syncing])
    },
  }
}

async function syncAndPublish(
  handle: FileHandle,
  earlierSync: Promise<void>,
  part: string,
  { file, replaces }: Pick<Receiving, 'file' | 'replaces'>,
): Promise<void> {
  await earlierSync
  await handle.sync()
  if (replaces) return renamePath(part, file)
  publishPartFile(part, file)
  syncPath(dirname(file))
}

class NotWritten extends DeployError {}

/** Adds the file name to errors of the controller's disk. */
function throwAsWriteError(file: string): (error: unknown) => never {
  return (error) => {
    if (error instanceof DeployError) throw error
    const { code = '', message } = error as NodeJS.ErrnoException
    const next =
      code === 'ENOSPC'
        ? 'free disk space on the controller, or choose a file on another disk'
        : 'check that you may write there'
    throw new NotWritten({
      message: `${file} cannot be written`,
      tried: `write ${file}`,
      answered: message,
      next,
      cause: error,
    })
  }
}
