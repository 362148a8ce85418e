import { readSync } from 'node:fs'

import { BrokenDatabase, type ReadBytes } from './bbolt-bytes.ts'

/** Reads at least `neededBytes` into the buffer, and returns how many it has read. */
export function fill(descriptor: number, buffer: Uint8Array, position: number, neededBytes = buffer.length): number {
  let have = 0
  while (have < neededBytes) {
    const more = readSync(descriptor, buffer, have, buffer.length - have, position + have)
    if (more === 0) throw new BrokenDatabase('the file became shorter while it was read')
    have += more
  }
  return have
}

export function bytesOf(descriptor: number): ReadBytes {
  return (position, length) => {
    const bytes = Buffer.allocUnsafe(length)
    fill(descriptor, bytes, position)
    return bytes
  }
}

/**
 * Like `bytesOf`, with few system calls for many small reads. It reads ahead, the farther the longer the caller goes on
 * in sequence, and at least `leastBytes`. The file may grow, but must not change otherwise. Results share their memory.
 */
export function readingAhead(descriptor: number, leastBytes = 0): (position: number, length: number) => Buffer {
  let window = Buffer.alloc(0)
  let windowAt = 0
  return (position, length) => {
    if (position < windowAt || position + length > windowAt + window.length) {
      const isInSequence = position >= windowAt && position <= windowAt + window.length
      const aheadBytes = isInSequence ? Math.min(2 * window.length, mostBytesAhead) : 0
      const bytes = Buffer.allocUnsafe(Math.max(length, leastBytes, aheadBytes))
      const have = fill(descriptor, bytes, position, length)
      window = have === bytes.length ? bytes : bytes.subarray(0, have)
      windowAt = position
    }
    return length === window.length ? window : window.subarray(position - windowAt, position - windowAt + length)
  }
}

const mostBytesAhead = 128 * 1024
