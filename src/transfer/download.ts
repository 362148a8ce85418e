import { finished } from 'node:stream/promises'
import { createGunzip } from 'node:zlib'

import type { ErrorFacts } from '#base/errors.ts'
import { shellFile } from '#base/shell-file.ts'
import { timeForSize } from '#base/time-for-size.ts'
import type { Emit } from '#engine/events.ts'
import { runScript } from '#engine/run-script.ts'
import { task } from '#engine/task.ts'
import type { Host } from '#host/host.ts'
import { inPieces, largeBytes, stallMs, type FilePiece } from './pieces.ts'
import { receiveSnapshot, SourceFailed, type Received } from './receive.ts'

export interface Transfer {
  emit: Emit
  signal: AbortSignal
}

/** A snapshot or database on a host, which does not change. */
export interface RemoteFile {
  path: string
  sizeBytes: number
  /** Describes the download for the user. */
  what: string
  /** The file is a member's own database. The copy gets a checksum at its end, which makes it a snapshot. */
  addsChecksum?: true
  /** The copy takes the place of an earlier one. */
  replaces?: boolean
  /** A name for this content. A download with the same name into the same directory resumes an interrupted one. */
  resumesAs?: string
  /** Overrides the default message or advice if the file cannot be read or is damaged. */
  ifFailed?: Partial<ErrorFacts>
}

/** Downloads a host's file to the local path `file`, which appears only after the copy was verified. */
export function downloadFile(transfer: Transfer, host: Host, remote: RemoteFile, file: string): Promise<Received> {
  const { path, sizeBytes, what, addsChecksum = false, replaces = false } = remote
  const { emit, signal } = transfer
  const failed = (answered: string): SourceFailed =>
    new SourceFailed({
      host: host.name,
      message: `${path} could not be fetched`,
      tried: `read ${path}`,
      answered,
      next: 'run the same command again; if it fails again, check the disk of this host',
      ...remote.ifFailed,
    })
  // A small file is not worth resuming: it starts again, and leaves nothing behind.
  const resumesAs = sizeBytes < largeBytes ? undefined : remote.resumesAs
  return task(emit, { id: `download-${host.name}`, what, host: host.name }, (onProgress) =>
    receiveSnapshot(
      { emit, signal, file, sizeBytes, resumesAs, addsChecksum, replaces, damaged: failed },
      async (local) => {
        // `local` is the partial copy. It is empty unless this resumes an interrupted download.
        const offset = local.sizeBytes()
        const write = (chunk: Uint8Array): void => {
          local.write(chunk)
          onProgress(local.sizeBytes(), sizeBytes)
        }
        await inPieces({ offset, sizeBytes }, (piece) =>
          receivePiece(host, { path, what, signal, failed }, piece, write),
        )
        if (!addsChecksum || offset === 0) return
        // A database file has no checksum of its own, so compare a resumed download with the checksum of the host's file.
        const options = { what, signal, timeoutMs: stallMs + timeForSize(sizeBytes) }
        const { stdout } = await runScript(host, { text: 'sha256sum <"$1"', args: [path] }, options)
        if (!stdout.startsWith((await local.end()).sha256))
          throw failed('it has changed since the interrupted download')
      },
    ),
  )
}

/** The file on a host from which pieces are downloaded. `failed` creates the error if it is unreadable or damaged. */
export interface PieceSource {
  path: string
  what: string
  signal: AbortSignal
  /** A directory on the host whose modification time is updated, to show that the file is still needed. */
  inUse?: string
  failed: (answered: string) => SourceFailed
}

/** Downloads one part of a file with one command, and passes its bytes to `write`. */
export async function receivePiece(
  host: Host,
  { path, what, signal, inUse = '', failed }: PieceSource,
  { offset, length, isPacked }: FilePiece,
  write: (chunk: Uint8Array) => void,
): Promise<void> {
  let arrived = 0
  const take = (chunk: Uint8Array): void => {
    arrived += chunk.length
    if (arrived > length) throw failed(`more than the requested ${length} bytes arrived`)
    write(chunk)
  }
  const unpacker = isPacked ? unpacking(take, failed) : undefined
  const script = { text: sendPiece, args: [path, String(offset), String(length), isPacked ? 'yes' : '', inUse] }
  try {
    const stdoutTo = unpacker?.write ?? take
    const { code, stderr } = await runScript(host, script, { what, signal, timeoutMs: stallMs, stdoutTo })
    if (code === 0) await unpacker?.end()
    if (code !== 0 || arrived < length) throw failed(stderr.trim() || `it ends after ${offset + arrived} bytes`)
  } finally {
    unpacker?.close()
  }
}

/**
 * Decompresses a gzip stream into `take`. That happens asynchronously, so an error is thrown by the next `write` or
 * `end`.
 */
function unpacking(take: (chunk: Uint8Array) => void, failed: PieceSource['failed']) {
  const gunzip = createGunzip({ chunkSize: 256 * 1024 })
  let failure: { error: unknown } | undefined
  gunzip.on('data', (chunk: Buffer) => {
    try {
      if (!gunzip.destroyed) take(chunk)
    } catch (error) {
      failure = { error }
      gunzip.destroy()
    }
  })
  const ended = finished(gunzip).catch((error: Error) => (failure ??= { error: failed(`gzip: ${error.message}`) }))
  return {
    write(chunk: Uint8Array): void {
      if (failure !== undefined) throw failure.error
      gunzip.write(chunk)
    },
    async end(): Promise<void> {
      gunzip.end()
      await ended
      if (failure !== undefined) throw failure.error
    },
    close: () => void gunzip.destroy(),
  }
}

const sendPiece = shellFile(import.meta.url, './send-piece.sh')
