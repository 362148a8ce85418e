import { readSync } from 'node:fs'

import { BrokenDatabase, type ReadBytes } from './bbolt-bytes.ts'

export function fill(descriptor: number, buffer: Uint8Array, position: number): void {
  for (let have = 0; have < buffer.length;) {
    const more = readSync(descriptor, buffer, have, buffer.length - have, position + have)
    if (more === 0) throw new BrokenDatabase('the file became shorter while it was read')
    have += more
  }
}

export function bytesOf(descriptor: number): ReadBytes {
  return (position, length) => {
    const bytes = Buffer.allocUnsafe(length)
    fill(descriptor, bytes, position)
    return bytes
  }
}
