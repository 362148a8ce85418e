import { createHash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { pipeline, Readable } from 'node:stream'
import { createGzip } from 'node:zlib'

import { DeployError } from '#base/errors.ts'
import type { Piece } from './pieces.ts'

/** A part of a file that is hashed while it is read. */
export interface Summed {
  chunks: AsyncIterable<Buffer>
  /** After the last chunk. */
  digest: () => string
}

/** Small enough to be hashed between two events. */
const chunkBytes = 512 * 1024

export function readRange(
  file: string,
  { offset, length }: Pick<Piece, 'offset' | 'length'>,
  algorithm: string,
  onRead: (position: number) => void = () => {},
): Summed {
  const hash = createHash(algorithm)
  async function* chunks(): AsyncGenerator<Buffer> {
    let at = offset
    const stream = createReadStream(file, { start: at, end: at + length - 1, highWaterMark: chunkBytes })
    for await (const chunk of stream as AsyncIterable<Buffer>) {
      hash.update(chunk)
      yield chunk
      onRead((at += chunk.length))
    }
    if (at < offset + length)
      throw new DeployError({ message: `${file} changed while it was read`, next: 'run the same command again' })
  }
  return { chunks: chunks(), digest: () => hash.digest('hex') }
}

export async function hasSum(
  { chunks, digest }: Summed,
  sum: string | undefined,
  signal: AbortSignal,
): Promise<boolean> {
  for await (const _ of chunks) signal.throwIfAborted()
  return digest() === sum
}

/** As take-piece.sh reads them. */
export async function* framesOf({ length, isPacked }: Piece, { chunks, digest }: Summed): AsyncGenerator<Buffer> {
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
