import type { KeyIds } from './key-ids.ts'
import { isInRange, type KeyRange, type KeyValue } from './model.ts'
import { NumberMap } from './number-map.ts'
import { SpoolFile } from './spool-file.ts'

/** One key in a `KeySpool`: where its value is, and what else is known of it. */
export interface SpooledKey {
  /** The position of the value in the file. */
  at: number
  sizeBytes: number
  modRevision: number
  hasLease: boolean
}

/**
 * A local copy of etcd's keys as they were at one revision. Only the index is in memory: the values are in a file,
 * because they can be larger than the memory of this machine.
 */
export class KeySpool {
  /** The spools of a command share these, so that each key is in memory only once. */
  readonly ids: KeyIds
  readonly #file: SpoolFile
  readonly #traced: KeyRange | undefined
  // The fields of `SpooledKey`, by the ID of the key.
  readonly #at = new NumberMap()
  readonly #sizeBytes = new NumberMap()
  readonly #modRevision = new NumberMap()
  readonly #leased = new NumberMap()
  /** For a traced key that has changed, the position in the file of its newest `EarlierVersion`. */
  readonly #earlier = new NumberMap()

  /** The file must be empty, and open for reading and writing. `traced`: the keys whose earlier values are kept. */
  constructor(descriptor: number, ids: KeyIds, traced?: KeyRange) {
    this.ids = ids
    this.#file = new SpoolFile(descriptor)
    this.#traced = traced
  }

  get size(): number {
    return this.#at.size
  }

  put({ key, value, modRevision, lease }: Omit<KeyValue, 'createRevision' | 'version'>): void {
    const id = this.ids.add(key)
    this.#trace(id, key)
    this.#at.set(id, this.#file.append(value))
    this.#sizeBytes.set(id, value.length)
    this.#modRevision.set(id, modRevision)
    if (lease === 0n) this.#leased.delete(id)
    else this.#leased.set(id, 1)
  }

  delete(key: Buffer): void {
    const id = this.ids.find(key)
    if (id === undefined) return
    this.#trace(id, key)
    this.#at.delete(id)
  }

  get(key: Buffer): SpooledKey | undefined {
    const id = this.ids.find(key)
    return id === undefined ? undefined : this.byId(id)
  }

  byId(id: number): SpooledKey | undefined {
    const at = this.#at.get(id)
    if (at === undefined) return undefined
    const sizeBytes = this.#sizeBytes.get(id) ?? 0
    return { at, sizeBytes, modRevision: this.#modRevision.get(id) ?? 0, hasLease: this.#leased.has(id) }
  }

  /** The IDs of the keys, each with its entry, in no particular order. */
  *entries(): Generator<[id: number, spooled: SpooledKey]> {
    for (let id = 0; id < this.ids.size; id++) {
      const spooled = this.byId(id)
      if (spooled !== undefined) yield [id, spooled]
    }
  }

  valueOfKey(key: Buffer): Buffer | undefined {
    const spooled = this.get(key)
    return spooled && this.value(spooled)
  }

  value({ at, sizeBytes }: SpooledKey): Buffer {
    return this.#file.read(at, sizeBytes)
  }

  /** The last values that are known of a key, the oldest first. */
  versions(key: Buffer): SpooledKey[] {
    const id = this.ids.find(key)
    if (id === undefined) return []
    const earlier: SpooledKey[] = []
    for (let next = this.#earlier.get(id) ?? none; next !== none && earlier.length < maxVersions;) {
      const bytes = Uint8Array.from(this.#file.read(next, earlierVersionBytes))
      const [at, sizeBytes, modRevision, previous] = [...new Float64Array(bytes.buffer)] as EarlierVersion
      earlier.unshift({ at, sizeBytes, modRevision, hasLease: false })
      next = previous
    }
    return [earlier, this.byId(id) ?? []].flat()
  }

  /** Remembers the present value of a traced key before it changes. Values with a lease are not remembered. */
  #trace(id: number, key: Buffer): void {
    const present = this.byId(id)
    if (present?.hasLease !== false || this.#traced === undefined || !isInRange(this.#traced, key)) return
    const version: EarlierVersion = [present.at, present.sizeBytes, present.modRevision, this.#earlier.get(id) ?? none]
    this.#earlier.set(id, this.#file.append(new Uint8Array(Float64Array.from(version).buffer)))
  }
}

/** A record in the file, beside the values. `previous` is the position of the key's record before it, or `none`. */
type EarlierVersion = [at: number, sizeBytes: number, modRevision: number, previous: number]
const earlierVersionBytes = 4 * Float64Array.BYTES_PER_ELEMENT
const none = -1

/** Limits the work for keys that are written all the time. */
const maxVersions = 100
