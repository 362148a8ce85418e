import { randomInt } from 'node:crypto'

/**
 * Numbers the keys of etcd from 0, in the order in which they are added. A key takes its bytes and about 15 more,
 * outside of the garbage collector's heap. A `Map` of strings takes several times as much: too much for a million keys.
 */
export class KeyIds {
  /** The keys, in blocks of `keysPerBlock`. A key lies between its offset and the next one. */
  readonly #blocks: Block[] = []
  /** A hash table of IDs with linear probing, at most half full. */
  #slots = new Uint32Array(16)
  /** For each slot, some bits of its key's hash, or 0 if it is free. They spare most comparisons of keys. */
  #tags = new Uint8Array(16)
  #size = 0

  get size(): number {
    return this.#size
  }

  find(key: Uint8Array): number | undefined {
    const place = this.#placeOf(key, hashOf(key, 0, key.length))
    return this.#tags[place] === 0 ? undefined : this.#slots[place]
  }

  /** Returns the ID of the key, also if it has one already. */
  add(key: Uint8Array): number {
    const hash = hashOf(key, 0, key.length)
    const place = this.#placeOf(key, hash)
    if (this.#tags[place] !== 0) return this.#slots[place] ?? 0
    this.#append(key)
    this.#tags[place] = tagOf(hash)
    this.#slots[place] = this.#size++
    if (2 * this.#size > this.#slots.length) this.#growSlots()
    return this.#size - 1
  }

  /** The result shares the memory of this table, so do not change it. */
  key(id: number): Buffer {
    const { bytes, offsets } = this.#blockOf(id)
    return bytes.subarray(offsets[id % keysPerBlock], offsets[(id % keysPerBlock) + 1])
  }

  /** Compares two keys in etcd's order. A sort calls this millions of times, so it creates no buffers. */
  compare(one: number, other: number): number {
    const a = this.#blockOf(one)
    const b = this.#blockOf(other)
    const atA = a.offsets[one % keysPerBlock] ?? 0
    const atB = b.offsets[other % keysPerBlock] ?? 0
    const lengthA = (a.offsets[(one % keysPerBlock) + 1] ?? 0) - atA
    const lengthB = (b.offsets[(other % keysPerBlock) + 1] ?? 0) - atB
    for (let index = 0; index < lengthA && index < lengthB; index++) {
      const difference = (a.bytes[atA + index] ?? 0) - (b.bytes[atB + index] ?? 0)
      if (difference !== 0) return difference
    }
    return lengthA - lengthB
  }

  /** The place of the slot that has this key, or else of the free one that it would get. */
  #placeOf(key: Uint8Array, hash: number): number {
    const mask = this.#slots.length - 1
    for (let place = hash & mask; ; place = (place + 1) & mask) {
      const tag = this.#tags[place]
      if (tag === 0 || (tag === tagOf(hash) && this.#hasKey(this.#slots[place] ?? 0, key))) return place
    }
  }

  #hasKey(id: number, key: Uint8Array): boolean {
    const { bytes, offsets } = this.#blockOf(id)
    const at = offsets[id % keysPerBlock] ?? 0
    if (offsets[(id % keysPerBlock) + 1] !== at + key.length) return false
    // Keys tend to begin alike, so start at the end.
    for (let index = key.length - 1; index >= 0; index--) if (bytes[at + index] !== key[index]) return false
    return true
  }

  #append(key: Uint8Array): void {
    const index = this.#size % keysPerBlock
    // The keys of a new block are likely as long as those of the last one.
    if (index === 0)
      this.#blocks.push({
        bytes: Buffer.allocUnsafeSlow(this.#blocks.at(-1)?.bytes.length ?? 0),
        offsets: new Uint32Array(keysPerBlock + 1),
      })
    const block = this.#blockOf(this.#size)
    const at = block.offsets[index] ?? 0
    const end = at + key.length
    if (end > block.bytes.length) block.bytes = resized(block.bytes, 2 * end)
    block.bytes.set(key, at)
    block.offsets[index + 1] = end
    if (index === keysPerBlock - 1 && end < block.bytes.length) block.bytes = resized(block.bytes, end)
  }

  #growSlots(): void {
    const slots = new Uint32Array(2 * this.#slots.length)
    const tags = new Uint8Array(slots.length)
    const mask = slots.length - 1
    for (let id = 0; id < this.#size; id++) {
      const { bytes, offsets } = this.#blockOf(id)
      const hash = hashOf(bytes, offsets[id % keysPerBlock] ?? 0, offsets[(id % keysPerBlock) + 1] ?? 0)
      let place = hash & mask
      while (tags[place] !== 0) place = (place + 1) & mask
      tags[place] = tagOf(hash)
      slots[place] = id
    }
    this.#slots = slots
    this.#tags = tags
  }

  #blockOf(id: number): Block {
    const block = this.#blocks[Math.floor(id / keysPerBlock)]
    if (block === undefined) throw new RangeError(`no key has the ID ${id}`)
    return block
  }
}

interface Block {
  bytes: Buffer
  offsets: Uint32Array
}

const keysPerBlock = 1024

function resized(bytes: Buffer, length: number): Buffer {
  const copy = Buffer.allocUnsafeSlow(length)
  bytes.copy(copy)
  return copy
}

/** Random, so that a client of etcd cannot choose keys with the same hash. */
const seed = randomInt(2 ** 30)

/** The shift lets the high bits of each product reach the low ones, which choose the slot. */
function hashOf(bytes: Uint8Array, begin: number, end: number): number {
  let hash = seed
  for (let at = begin; at < end; at++) {
    hash = Math.imul(hash ^ (bytes[at] ?? 0), 0x9e37_79b1)
    hash ^= hash >>> 15
  }
  return hash
}

function tagOf(hash: number): number {
  return hash >>> 24 || 1
}
