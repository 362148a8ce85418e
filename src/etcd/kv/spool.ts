import { writeFileSync } from 'node:fs'

import { fill } from '../snapshot/file-bytes.ts'
import { isInRange, type KeyRange, type KeyValue } from './model.ts'

/** One key in a `KeySpool`: where its value is, and what else is known of it. */
export interface SpooledKey {
  /** The position of the value in the file. */
  at: number
  sizeBytes: number
  modRevision: number
  hasLease: boolean
}

/** The part of a `KeySpool` that is in memory. */
export interface SpoolIndex {
  /** The names are in Latin-1, which keeps every byte and the order of etcd. */
  keys: Map<string, SpooledKey>
  /** The last values that keys had before a change or deletion, the oldest first. Only for the range `traced`. */
  earlier?: Map<string, SpooledKey[]>
  sizeBytes: number
}

/**
 * A local copy of etcd's keys as they were at one revision. Only the index is in memory: the values are in a file,
 * because they can be larger than the memory of this machine.
 */
export class KeySpool {
  readonly descriptor: number
  index: SpoolIndex = { keys: new Map(), sizeBytes: 0 }
  readonly #traced: KeyRange | undefined

  /** The file must be empty, and open for reading and writing. `traced`: the keys whose earlier values are kept. */
  constructor(descriptor: number, traced?: KeyRange) {
    this.descriptor = descriptor
    this.#traced = traced
  }

  put({ key, value, modRevision, lease }: Omit<KeyValue, 'createRevision' | 'version'>): void {
    const { index } = this
    this.#trace(key)
    writeFileSync(this.descriptor, value)
    const spooled = { at: index.sizeBytes, sizeBytes: value.length, modRevision, hasLease: lease !== 0n }
    index.keys.set(key.toString('latin1'), spooled)
    index.sizeBytes += value.length
  }

  delete(key: Buffer): void {
    this.#trace(key)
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

  /** The values that are known of a key, the oldest first. */
  versions(key: Buffer): SpooledKey[] {
    const name = key.toString('latin1')
    return [this.index.earlier?.get(name) ?? [], this.index.keys.get(name) ?? []].flat()
  }

  /** Remembers the present value of a traced key before it changes. Values with a lease are not remembered. */
  #trace(key: Buffer): void {
    if (this.#traced === undefined || !isInRange(this.#traced, key) || this.get(key)?.hasLease !== false) return
    ;(this.index.earlier ??= new Map()).set(key.toString('latin1'), this.versions(key).slice(-maxVersions))
  }
}

/** Limits the memory for keys that are written all the time. */
const maxVersions = 100
