import type { RangeAnswer } from './messages.ts'
import { isInRange, prefixRange, type KeyRange } from './model.ts'

/** A part with more keys than this is split further. */
const maxKeysPerPart = 16_000
/** After so many empty parts in a row, it is cheaper to let etcd find the next key. */
const maxEmptyGuesses = 2

/**
 * Chooses the range of each request for the pages of a large range. For each page, etcd counts all keys up to the end
 * of the request. So the range is split by key prefix into nested parts, and each request ends with its part.
 */
export class RangeParts {
  #key: Buffer
  /** The parts that contain the next key, the innermost last. `remaining` only decides where to split. */
  readonly #parts: { end: Buffer | undefined; remaining: number; isGuess?: true }[]
  #emptyGuesses = 0

  constructor({ key, end }: KeyRange) {
    this.#key = key
    this.#parts = [{ end, remaining: 0 }]
  }

  /** Undefined after the last page. */
  get next(): KeyRange | undefined {
    const part = this.#parts.at(-1)
    return part && { key: this.#key, ...(part.end && { end: part.end }) }
  }

  /** Takes the answer to the request for `next`. */
  advance({ kvs, more, count }: Pick<RangeAnswer, 'kvs' | 'more' | 'count'>): void {
    for (const part of this.#parts) part.remaining = (part === this.#parts.at(-1) ? count : part.remaining) - kvs.length
    const [first, last] = [kvs[0]?.key, kvs.at(-1)?.key]
    if (last !== undefined) this.#emptyGuesses = 0
    else if (this.#parts.at(-1)?.isGuess) this.#emptyGuesses++
    if (first === undefined || last === undefined || !more) return this.#leavePart()
    // A zero byte at the end gives the smallest key that follows the last one.
    this.#key = Buffer.concat([last, Buffer.of(0)])
    if (count <= maxKeysPerPart) return
    // Go at least one level deeper, and at once as far as the directory that has the whole page.
    const directory = last.subarray(0, last.lastIndexOf('/', Math.max(0, sharedBytes(first, last) - 1)) + 1)
    let end = this.#nearerEnd(last)
    while (end !== undefined) {
      this.#parts.push({ end, remaining: count - kvs.length })
      end = this.#nearerEnd(last, directory.length)
    }
  }

  /** If many keys remain in the enclosing part, guesses that the next ones have the neighbouring prefix. */
  #leavePart(): void {
    this.#key = this.#parts.pop()?.end ?? this.#key
    const isLarge = (this.#parts.at(-1)?.remaining ?? 0) > maxKeysPerPart
    const end = isLarge && this.#emptyGuesses < maxEmptyGuesses ? this.#nearerEnd(this.#key) : undefined
    if (end !== undefined) this.#parts.push({ end, remaining: 0, isGuess: true })
  }

  /**
   * Returns an earlier end for the present part: that of the shortest prefix of `key` whose keys end inside the part.
   * For the key `/registry/a` in the part from `/` to `0`, that prefix is `/r`, and the end is `/s`.
   */
  #nearerEnd(key: Buffer, maxLength = key.length): Buffer | undefined {
    const part = this.next
    for (let length = 1; part !== undefined && length <= maxLength; length++) {
      const { end } = prefixRange(key.subarray(0, length))
      if (end !== undefined && end.compare(key) > 0 && isInRange(part, end)) return end
    }
    return undefined
  }
}

function sharedBytes(one: Buffer, other: Buffer): number {
  const differs = one.findIndex((byte, index) => byte !== other[index])
  return differs === -1 ? one.length : differs
}
