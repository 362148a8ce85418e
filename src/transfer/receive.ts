import { existsSync, writeSync } from 'node:fs'
import { open, rm, type FileHandle } from 'node:fs/promises'
import { basename, dirname, resolve } from 'node:path'

import { renamePath, syncPath } from '#base/durable-files.ts'
import { DeployError } from '#base/errors.ts'
import type { Emit } from '#engine/events.ts'
import { newGrowth, setSize } from '#etcd/snapshot/growth.ts'
import { knownFacts } from '#etcd/snapshot/known-facts.ts'
import { runJob, threadFromBytes } from '#etcd/snapshot/run-job.ts'
import { snapshotStatus } from '#etcd/snapshot/snapshot-status.ts'
import type { SnapshotSum } from '#etcd/snapshot/snapshot-sum.ts'
import { bytesText } from '#ui/units.ts'
import { claimPart, giveName, refuseExisting } from './part-files.ts'

export interface Receiving {
  emit: Emit
  signal?: AbortSignal
  file: string
  /** The expected size. */
  sizeBytes: number
  /** The name of the content, if an interrupted download is kept and resumed. */
  resumesAs?: string | undefined
  /** After an interruption, returns false if the source is lost with it. */
  canResume?: () => boolean
  addsChecksum?: boolean
  /** An earlier file is replaced, but stays if the download fails, or brings no valid database. */
  replaces?: boolean
  damaged: (why: string) => SourceFailed
}

export interface Received {
  /** The absolute path. */
  file: string
  sizeBytes: number
  sha256: string
}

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

/** The source has arrived, but is no valid database. So the earlier file has stayed. */
export class EarlierCopyKept extends SourceFailed {}

/** Hashes a snapshot while `fill` writes it. The file gets its name only once verified. */
export async function receiveSnapshot(
  receiving: Receiving,
  fill: (local: GrowingFile) => Promise<void>,
): Promise<Received> {
  const { emit, resumesAs, addsChecksum, replaces = false } = receiving
  const file = resolve(receiving.file)
  if (!replaces) refuseExisting(file)
  const { path, handle, resumedBytes } = await openPart(file, resumesAs).catch(explained(file))
  const local = growingFile(handle, resumedBytes, receiving.sizeBytes, file)
  let isKept = false
  try {
    if (resumedBytes > 0) emit({ type: 'note', message: `resuming the download after ${bytesText(resumedBytes)}` })
    await fill(local).catch((error: unknown) => {
      const isInterrupted = !(error instanceof SourceFailed || error instanceof NotWritten)
      isKept = isInterrupted && resumesAs !== undefined && local.sizeBytes() > 0 && receiving.canResume?.() !== false
      throw error
    })
    const sum = await local.end()
    if (addsChecksum) local.write(Buffer.from(sum.sha256, 'hex'))
    else if (sum.broken !== undefined) throw receiving.damaged(sum.broken)
    if (replaces && existsSync(file)) await refuseInvalid(path, receiving)
    await keep(handle, local.synced(), path, { file, replaces }).catch(explained(file))
    const known = { sizeBytes: local.sizeBytes(), sha256: addsChecksum ? sum.sha256WithSum : sum.sha256 }
    knownFacts(handle.fd).sum = known
    return { file, ...known }
  } finally {
    await local.stop()
    await handle.close()
    if (!isKept) await rm(path, { force: true })
    else
      emit({
        type: 'note',
        message: `the same command resumes the download: ${path} has ${bytesText(local.sizeBytes())}`,
      })
  }
}

/** A member's database has no checksum of its own, so a complete copy can still be damaged. */
async function refuseInvalid(part: string, { file, damaged, signal }: Receiving): Promise<void> {
  await snapshotStatus(part, signal && { signal }).catch((error: unknown) => {
    if (signal?.aborted === true || !(error instanceof DeployError)) throw error
    const { host, tried } = damaged('')
    const message = `the database is damaged, so its earlier copy stays: ${file}`
    throw new EarlierCopyKept({ host, message, tried, answered: error.answered, cause: error })
  })
}

async function openPart(file: string, resumesAs: string | undefined) {
  const { path, exists } = await claimPart(dirname(file), resumesAs ?? basename(file), resumesAs !== undefined)
  const handle = await open(path, exists ? 'r+' : 'wx+', 0o600)
  return { path, handle, resumedBytes: (await handle.stat()).size }
}

const syncEveryBytes = 64 * 2 ** 20

/** A thread hashes the file close behind the writer, while its bytes are still in the cache of the kernel. */
function growingFile(handle: FileHandle, resumedBytes: number, expectedBytes: number, file: string) {
  const { fd: descriptor } = handle
  const [growth, stopped] = [newGrowth(), new AbortController()]
  let sizeBytes = resumedBytes
  setSize(growth, sizeBytes)
  let sum =
    expectedBytes < threadFromBytes
      ? undefined
      : runJob('sum', { descriptor, sizeBytes, growth }, { signal: stopped.signal })
  sum?.catch(() => {})
  let [syncedBytes, isSyncing, syncing] = [sizeBytes, false, Promise.resolve()]
  let isComplete = false
  return {
    sizeBytes: () => sizeBytes,
    write(chunk: Uint8Array): void {
      try {
        for (let at = 0; at < chunk.length;) at += writeSync(descriptor, chunk, at, chunk.length - at, sizeBytes + at)
      } catch (error) {
        explained(file)(error)
      }
      sizeBytes += chunk.length
      if (!isComplete) setSize(growth, sizeBytes)
      if (isSyncing || sizeBytes - syncedBytes < syncEveryBytes) return
      // The disk works meanwhile, so that the last sync is short. A failure stays in `syncing`: the kernel reports it
      // only once.
      syncedBytes = sizeBytes
      isSyncing = true
      syncing = handle.datasync().then(() => void (isSyncing = false))
      syncing.catch(() => {})
    },
    end(): Promise<SnapshotSum> {
      isComplete = true
      setSize(growth, sizeBytes, true)
      sum ??= runJob('sum', { descriptor, sizeBytes })
      return sum.catch(explained(file))
    },
    synced: () => syncing,
    async stop(): Promise<void> {
      stopped.abort()
      await Promise.allSettled([sum, syncing])
    },
  }
}

async function keep(
  handle: FileHandle,
  earlierSync: Promise<void>,
  part: string,
  { file, replaces }: Pick<Receiving, 'file' | 'replaces'>,
): Promise<void> {
  await earlierSync
  await handle.sync()
  if (replaces) return renamePath(part, file)
  giveName(part, file)
  syncPath(dirname(file))
}

class NotWritten extends DeployError {}

/** Adds the file name to errors of the controller's disk. */
function explained(file: string): (error: unknown) => never {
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
