import { createHash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { pipeline, Readable } from 'node:stream'
import { createGzip } from 'node:zlib'

import { DeployError } from '#base/errors.ts'
import type { FilePiece } from './pieces.ts'

/** A part of a file that is hashed while it is read. */
export interface Summed {
  chunks: AsyncIterable<Buffer>
  /** After the last chunk. */
  digest: () => string
}

/** Small enough that hashing one chunk does not block the event loop for long. */
const chunkBytes = 512 * 1024

/** Reads a part of a file in chunks, and hashes it on the way. Throws if the file ends too early. */
export function readRange(
  file: string,
  { offset, length }: Pick<FilePiece, 'offset' | 'length'>,
  algorithm: string,
  onRead: (position: number) => void = () => {},
): Summed {
  const hash = createHash(algorithm)
  async function* chunks(): AsyncGenerator<Buffer> {
    let position = offset
    const stream = createReadStream(file, { start: position, end: position + length - 1, highWaterMark: chunkBytes })
    for await (const chunk of stream as AsyncIterable<Buffer>) {
      hash.update(chunk)
      yield chunk
      onRead((position += chunk.length))
    }
    if (position < offset + length)
      throw new DeployError({ message: `${file} changed while it was read`, next: 'run the same command again' })
  }
  return { chunks: chunks(), digest: () => hash.digest('hex') }
}

/** Reads all chunks, and returns whether their checksum is `sum`. */
export async function hasSum(
  { chunks, digest }: Summed,
  sum: string | undefined,
  signal: AbortSignal,
): Promise<boolean> {
  for await (const _ of chunks) signal.throwIfAborted()
  return digest() === sum
}

/**
 * Encodes a piece of an upload for take-piece.sh on the host: frames that each follow a line with their length, then a
 * line `0` and a line with the checksum. A piece with `isPacked` is compressed with gzip, so its length is not known in
 * advance and it has many frames. Any other piece is one frame.
 */
export async function* framesOf({ length, isPacked }: FilePiece, { chunks, digest }: Summed): AsyncGenerator<Buffer> {
  if (isPacked) {
    const gzip = createGzip({ level: 1, chunkSize: chunkBytes })
    // An error of the source ends the loop below.
    pipeline(Readable.from(chunks, { objectMode: false }), gzip, () => {})
    for await (const frame of gzip as AsyncIterable<Buffer>)
      yield Buffer.concat([Buffer.from(`${frame.length}\n`), frame])
  } else {
    yield Buffer.from(`${length}\n`)
    yield* chunks
  }
  yield Buffer.from(`0\n${digest()}\n`)
}
