import { createReadStream } from 'node:fs'
import { readFile } from 'node:fs/promises'

import { DeployError } from '#base/errors.ts'
import type { FilePut, Script } from '../host.ts'

const chunkBytes = 256 * 1024

/** The number of bytes to send, compressed if possible. */
export function sentBytes({ content }: FilePut): number {
  return content.kind === 'bytes' ? content.bytes.length : (content.gzip ?? content).size
}

export function sentTotal(files: readonly FilePut[]): number {
  return files.reduce((sum, file) => sum + sentBytes(file), 0)
}

/**
 * Sends the files of all blocks, as fast as the host reads them. A line with the index and the size precedes the files
 * of each block, so that the host can skip them. Stops if the connection has ended.
 */
export async function uploadAll(
  blocks: readonly Script[],
  send: (bytes: Uint8Array) => Promise<boolean>,
  onSent: (bytes: number) => void,
): Promise<void> {
  const sendAll = (bytes: Uint8Array): Promise<boolean> => inChunks(bytes, send, onSent)
  for (const [index, { files = [] }] of blocks.entries()) {
    if (files.length === 0) continue
    if (!(await send(Buffer.from(`${index} ${sentTotal(files)}\n`)))) return
    for (const file of files) if (!(await sendFile(file, sendAll))) return
  }
}

/** Stops if the connection has ended. */
export async function sendInput(
  input: AsyncIterable<Uint8Array>,
  send: (bytes: Uint8Array) => Promise<boolean>,
): Promise<void> {
  for await (const bytes of input) if (!(await inChunks(bytes, send, () => {}))) return
}

/**
 * Files up to this size, such as binaries, are read once for all hosts. Larger files are streamed, because a snapshot
 * may not fit in memory.
 */
const readWholeBytes = 64 * 1024 * 1024

async function sendFile(file: FilePut, sendAll: (bytes: Uint8Array) => Promise<boolean>): Promise<boolean> {
  const { content } = file
  if (content.kind === 'bytes') return sendAll(content.bytes)
  const { path, size } = content.gzip ?? content
  // Never send more than the announced size: the host would read the rest as the next file.
  if (size <= readWholeBytes)
    return readTogether(path, (bytes) => {
      if (bytes.length < size) throw sourceChanged(file)
      return sendAll(bytes.subarray(0, size))
    })
  let remainingBytes = size
  for await (const bytes of createReadStream(path, { end: size - 1, highWaterMark: chunkBytes })) {
    remainingBytes -= (bytes as Buffer).length
    if (!(await sendAll(bytes as Buffer))) return false
  }
  if (remainingBytes > 0) throw sourceChanged(file)
  return true
}

function sourceChanged({ path }: FilePut): DeployError {
  return new DeployError({
    message: `the source of ${path} changed while it was read`,
    next: 'run the same command again',
  })
}

/** Resolves to false if the connection has ended. */
async function inChunks(
  bytes: Uint8Array,
  send: (bytes: Uint8Array) => Promise<boolean>,
  onSent: (bytes: number) => void,
): Promise<boolean> {
  for (let offset = 0; offset < bytes.length; offset += chunkBytes) {
    const chunk = bytes.subarray(offset, offset + chunkBytes)
    if (!(await send(chunk))) return false
    onSent(chunk.length)
  }
  return true
}

const readings = new Map<string, { bytes: Promise<Buffer>; readers: number }>()

/** Reads a file once for all hosts that need it at the same time, and frees the memory after the last one. */
async function readTogether<T>(path: string, use: (bytes: Buffer) => Promise<T>): Promise<T> {
  const reading = readings.getOrInsertComputed(path, () => ({ bytes: readFile(path), readers: 0 }))
  reading.readers++
  try {
    return await use(await reading.bytes)
  } finally {
    if (--reading.readers === 0) readings.delete(path)
  }
}
