import { KeyIds } from './key-ids.ts'
import { NumberMap } from './number-map.ts'

/** A map from keys of etcd to whole numbers from 0, such as revisions, that is small enough for millions of keys. */
export class KeyMap {
  #ids: KeyIds
  #values = new NumberMap()
  readonly #sharesIds: boolean

  /** Maps and spools with the same `ids` store each key only once. */
  constructor(ids?: KeyIds) {
    this.#ids = ids ?? new KeyIds()
    this.#sharesIds = ids !== undefined
  }

  get ids(): KeyIds {
    return this.#ids
  }

  /** The values by the IDs of their keys. */
  get byId(): NumberMap {
    return this.#values
  }

  get size(): number {
    return this.#values.size
  }

  get(key: Uint8Array): number | undefined {
    const id = this.#ids.find(key)
    return id === undefined ? undefined : this.#values.get(id)
  }

  has(key: Uint8Array): boolean {
    return this.get(key) !== undefined
  }

  set(key: Uint8Array, value: number): void {
    this.#values.set(this.#ids.add(key), value)
  }

  delete(key: Uint8Array): void {
    const id = this.#ids.find(key)
    if (id !== undefined) this.#values.delete(id)
    if (!this.#sharesIds && this.#ids.size > 2 * this.size + toleratedDeletions) this.#forgetDeleted()
  }

  *[Symbol.iterator](): Generator<[Buffer, number]> {
    for (const id of this.#values.keys()) yield [this.#ids.key(id), this.#values.get(id) ?? 0]
  }

  /** A deleted key keeps its ID, and a long history has far more of those than of keys that exist. */
  #forgetDeleted(): void {
    const rest = new KeyMap()
    for (const [key, value] of this) rest.set(key, value)
    this.#ids = rest.#ids
    this.#values = rest.#values
  }
}

const toleratedDeletions = 100_000
