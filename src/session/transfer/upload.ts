import { createReadStream } from 'node:fs'
import { pipeline, Readable } from 'node:stream'
import { createGzip } from 'node:zlib'

import { DeployError } from '../../base/errors.ts'
import { shellFile } from '../../base/shell-file.ts'
import { timeForSize } from '../../base/time-for-size.ts'
import { runScript } from '../../engine/run-script.ts'
import { scriptFailure } from '../../engine/script-failure.ts'
import { task } from '../../engine/task.ts'
import type { Fence, Host, RunOptions, Script } from '../../host/host.ts'
import { bytesText } from '../../ui/units.ts'
import type { Transfer } from './download.ts'
import { inPieces, stallMs, type Piece } from './pieces.ts'

export interface LocalSnapshot {
  file: string
  sizeBytes: number
  sha256: string
}

/**
 * Copies a snapshot into a directory of a host that only root can write to, unless the host has it. Returns its path there. An
 * interrupted upload resumes. The caller removes the directory.
 */
export function uploadSnapshot(
  { emit, signal, fence }: Transfer & { fence?: Fence | undefined },
  host: Host,
  { file, sizeBytes, sha256 }: LocalSnapshot,
  directory: string,
): Promise<string> {
  const path = `${directory}/upload-${sha256.slice(0, 32)}.db`
  const what = `upload the snapshot to ${host.name}`
  const run = async (script: Script, more: Partial<RunOptions> = {}): Promise<string> => {
    const result = await runScript(host, script, { what, signal, timeoutMs: stallMs, ...(fence && { fence }), ...more })
    if (result.code !== 0) throw new DeployError(scriptFailure(host.name, what, result))
    return result.stdout.trim()
  }
  return task(emit, { id: `upload-${host.name}`, what, host: host.name }, async (onProgress) => {
    const found = await run({ text: beginUpload, args: [path, String(sizeBytes)] })
    if (found === 'complete') return path
    // The last piece verifies the file, so at least one byte must be left.
    const offset = Math.min(Number(found) || 0, sizeBytes - 1)
    if (offset > 0) emit({ type: 'note', message: `resuming the upload after ${bytesText(offset)}` })
    await inPieces({ offset, sizeBytes }, async (piece) => {
      const isLast = piece.offset + piece.length === sizeBytes
      const args = [path, String(piece.offset), String(piece.length), piece.isPacked ? 'yes' : '', isLast ? sha256 : '']
      const input = framesOf(
        piece,
        chunksOf(file, piece, (done) => onProgress(done, sizeBytes)),
      )
      await run({ text: takePiece, args }, { input, timeoutMs: stallMs + (isLast ? timeForSize(sizeBytes) : 0) })
    })
    return path
  })
}

const chunkBytes = 512 * 1024

async function* chunksOf(file: string, { offset, length }: Piece, onRead: (done: number) => void) {
  let at = offset
  for await (const chunk of createReadStream(file, { start: at, end: at + length - 1, highWaterMark: chunkBytes })) {
    yield chunk as Buffer
    onRead((at += (chunk as Buffer).length))
  }
  if (at < offset + length)
    throw new DeployError({ message: `${file} changed while it was read`, next: 'run the same command again' })
}

/** As take-piece.sh reads them. */
async function* framesOf({ length, isPacked }: Piece, chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  if (isPacked) {
    const gzip = createGzip({ level: 1, chunkSize: chunkBytes })
    // An error of the source ends the loop below.
    pipeline(Readable.from(chunks, { objectMode: false }), gzip, () => {})
    for await (const frame of gzip) yield Buffer.concat([Buffer.from(`${(frame as Buffer).length}\n`), frame as Buffer])
  } else {
    yield Buffer.from(`${length}\n`)
    yield* chunks
  }
  yield Buffer.from('0\n')
}

const beginUpload = shellFile(import.meta.url, './begin-upload.sh')

const takePiece = shellFile(import.meta.url, './take-piece.sh')
