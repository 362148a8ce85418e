import { BrokenDatabase, NotFetched, type ReadBytes } from '#etcd/snapshot/bbolt-bytes.ts'

export interface Range {
  position: number
  length: number
}

/** The usual size of a page. */
const blockBytes = 4096
/** A reader that needs only a few pages often needs their neighbours next. */
const fewBlocks = 8

/**
 * The parts of a remote file that have been fetched, and those that a reader has asked for but that are still missing.
 */
export class FetchedBytes {
  /** The last block of the file may be short, and those behind it are empty. */
  readonly #blocks = new Map<number, Uint8Array>()
  readonly #missing = new Set<number>()
  /** One error serves for all misses, as a stack trace for each would cost more than the parsing. */
  readonly #notFetched = new NotFetched()

  readonly read: ReadBytes = (position, length) => {
    const first = Math.floor(position / blockBytes)
    const count = Math.ceil((position + length) / blockBytes) - first
    const blocks = Array.from({ length: count }, (_, index) => this.#blocks.get(first + index))
    if (!blocks.every((block) => block !== undefined)) {
      for (const [index, block] of blocks.entries()) if (block === undefined) this.#missing.add(first + index)
      throw this.#notFetched
    }
    const [only] = blocks
    const offset = position - first * blockBytes
    const bytes = (only !== undefined && count === 1 ? only : Buffer.concat(blocks)).subarray(offset, offset + length)
    if (bytes.length < length) throw new BrokenDatabase('it is incomplete')
    return bytes
  }

  /** Returns the ranges to fetch next, in ascending order, and forgets the misses. */
  takeMissing(): Range[] {
    const missed = [...this.#missing]
    this.#missing.clear()
    const ahead = missed.length > fewBlocks ? 1 : fewBlocks
    const wanted = new Set(missed.flatMap((first) => Array.from({ length: ahead }, (_, index) => first + index)))
    const ranges: Range[] = []
    for (const block of [...wanted].filter((each) => !this.#blocks.has(each)).toSorted((a, b) => a - b)) {
      const last = ranges.at(-1)
      if (last !== undefined && last.position + last.length === block * blockBytes) last.length += blockBytes
      else ranges.push({ position: block * blockBytes, length: blockBytes })
    }
    return ranges
  }

  /** `bytes` has these ranges one after the other, and ends early at the end of the file. */
  add(ranges: readonly Range[], bytes: Uint8Array): void {
    let at = 0
    for (const { position, length } of ranges)
      for (let offset = 0; offset < length; offset += blockBytes, at += blockBytes)
        this.#blocks.set((position + offset) / blockBytes, bytes.subarray(at, at + blockBytes))
  }
}

export function totalBytes(ranges: readonly Range[]): number {
  return ranges.reduce((sum, { length }) => sum + length, 0)
}
