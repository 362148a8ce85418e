import { writeFileSync } from 'node:fs'

import { fill } from '../snapshot/file-bytes.ts'
import type { KeyValue } from './model.ts'

export interface SpooledKey {
  /** The position of the value in the file. */
  at: number
  sizeBytes: number
  modRevision: number
  hasLease: boolean
}

export interface SpoolIndex {
  /** The names are in Latin-1, which keeps every byte and the order of etcd. */
  keys: Map<string, SpooledKey>
  /** From a snapshot: all values that its history has of the traced key, the oldest first. */
  trace?: SpooledKey[]
  sizeBytes: number
}

/** The keys of one moment. Their values are in a file, because they can be larger than the memory of the controller. */
export class KeySpool {
  readonly descriptor: number
  index: SpoolIndex = { keys: new Map(), sizeBytes: 0 }

  /** The file must be empty, and open for reading and writing. */
  constructor(descriptor: number) {
    this.descriptor = descriptor
  }

  put({ key, value, modRevision, lease }: Omit<KeyValue, 'createRevision' | 'version'>): void {
    const { index } = this
    writeFileSync(this.descriptor, value)
    const spooled = { at: index.sizeBytes, sizeBytes: value.length, modRevision, hasLease: lease !== 0n }
    index.keys.set(key.toString('latin1'), spooled)
    index.sizeBytes += value.length
  }

  delete(key: Buffer): void {
    this.index.keys.delete(key.toString('latin1'))
  }

  get(key: Buffer): SpooledKey | undefined {
    return this.index.keys.get(key.toString('latin1'))
  }

  valueOfKey(key: Buffer): Buffer | undefined {
    const spooled = this.get(key)
    return spooled && this.value(spooled)
  }

  value({ at, sizeBytes }: SpooledKey): Buffer {
    const value = Buffer.allocUnsafe(sizeBytes)
    fill(this.descriptor, value, at)
    return value
  }
}
