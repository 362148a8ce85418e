import { BrokenDatabase, NotFetched, Region, type ReadBytes } from './bbolt-bytes.ts'
import { headerBytes, type DatabaseMeta } from './bbolt-meta.ts'

/** A key in a bucket, with its value or the bucket that it contains. */
export interface BucketElement {
  key: Buffer
  isBucket: boolean
  sizeBytes: number
  /** Passes the value to `take` in pieces. Each piece is only valid until `take` returns. */
  value(take: (piece: Uint8Array) => void): void
}

/** A bucket is a B+ tree with its root on `page`. A small one is inline instead: a single leaf in these bytes. */
export type Bucket = { page: number } | { begin: number; end: number }

/** The first key and the number of a page below a branch. */
export type Child = readonly [key: Buffer, page: number]

/**
 * Reads the buckets of a bbolt database, the format of etcd's data. The file may be damaged or malicious, so this class
 * throws if a page is used twice, keys do not ascend, or elements overlap. That keeps the time proportional to the size
 * of the file, and the memory small.
 */
export class BboltDatabase {
  readonly #read: ReadBytes
  readonly #meta: DatabaseMeta
  /** Has a bit for each page that was read. */
  readonly #used: Uint8Array

  constructor(read: ReadBytes, meta: DatabaseMeta) {
    this.#read = read
    this.#meta = meta
    this.#used = new Uint8Array(Math.ceil(meta.pages / 8))
  }

  root(): Bucket {
    return { page: this.#meta.root }
  }

  /** Passes the elements to `take` in the order of their keys. With `from`, skips all smaller keys. */
  each(bucket: Bucket, take: (element: BucketElement & { bucket(): Bucket }) => void, from?: Buffer): void {
    let previousKey: Buffer | undefined
    const inOrder: typeof take = (element) => {
      if (previousKey !== undefined && Buffer.compare(previousKey, element.key) >= 0)
        throw new BrokenDatabase('its keys are not in order')
      previousKey = element.key
      if (from === undefined || element.key.compare(from) >= 0) take(element)
    }
    if ('page' in bucket) this.#page(bucket.page, 0, inOrder, from)
    else this.#inline(bucket, inOrder)
  }

  /** Returns the leaf with the last key, and the children of each branch above it, from the root down. */
  rightEdge(bucket: Bucket): { branches: Child[][]; leaf: Bucket } {
    const branches: Child[][] = []
    let leaf = bucket
    while ('page' in leaf) {
      const { begin, end, isLeaf, count } = this.#header(leaf.page, branches.length)
      if (isLeaf) break
      const children = this.#children(begin, end, count)
      branches.push(children)
      leaf = { page: children.at(-1)?.[1] ?? 0 }
    }
    return { branches, leaf }
  }

  /** Visits all elements in and below a page. */
  #page(id: number, depth: number, take: Parameters<BboltDatabase['each']>[1], from: Buffer | undefined): void {
    const { begin, end, isLeaf, count } = this.#header(id, depth)
    for (let page = id; page < end / this.#meta.pageSize; page++) this.#markUsed(page)
    if (isLeaf) return this.#leaf(begin, end, count, take)
    const children = this.#children(begin, end, count)
    const first = from === undefined ? 0 : children.findLastIndex(([key]) => key.compare(from) <= 0)
    // If the database is on a host, `read` throws `NotFetched` for bytes that the caller must fetch first.
    let missing: NotFetched | undefined
    for (const [, child] of children.slice(Math.max(first, 0)))
      try {
        this.#page(child, depth + 1, take, from)
      } catch (error) {
        if (!(error instanceof NotFetched)) throw error
        // Continue, so that all missing pages of a level are fetched together.
        missing = error
      }
    if (missing !== undefined) throw missing
  }

  /** Reads a page's header: its ID (offset 0), type (8), number of elements (10) and number of overflow pages (12). */
  #header(id: number, depth: number): { begin: number; end: number; isLeaf: boolean; count: number } {
    const { pageSize, pages, littleEndian } = this.#meta
    if (id < firstPage || id >= pages || depth > maxDepth)
      throw new BrokenDatabase(`it refers to an invalid page, ${id}`)
    const begin = id * pageSize
    const header = new Region(this.#read, begin, begin + headerBytes).view(begin, headerBytes)
    const span = 1 + header.getUint32(12, littleEndian)
    if (header.getBigUint64(0, littleEndian) !== BigInt(id) || id + span > pages)
      throw new BrokenDatabase(`its page ${id} is damaged`)
    const flags = header.getUint16(8, littleEndian)
    if (flags !== flag.leaf && flags !== flag.branch) throw new BrokenDatabase(`its page ${id} has an invalid type`)
    return {
      begin,
      end: begin + span * pageSize,
      isLeaf: flags === flag.leaf,
      count: header.getUint16(10, littleEndian),
    }
  }

  #markUsed(page: number): void {
    const offset = page >> 3
    const bit = 1 << (page & 7)
    const bits = this.#used[offset] ?? 0
    if ((bits & bit) !== 0) throw new BrokenDatabase(`its page ${page} is used twice`)
    this.#used[offset] = bits | bit
  }

  /**
   * Reads a branch, whose elements each have the offset of a key (at 0), its size (4) and a page (8). Copies all keys
   * at once, as the branch is not kept in memory while its children are visited.
   */
  #children(begin: number, end: number, count: number): Child[] {
    const { littleEndian } = this.#meta
    const page = new Region(this.#read, begin, Math.min(end, begin + largestBranch))
    let allKeyBytes = 0
    return Array.from({ length: count }, (_, index) => {
      const offset = begin + headerBytes + index * elementBytes
      const head = page.view(offset, elementBytes)
      const keyAt = offset + head.getUint32(0, littleEndian)
      const keyBytes = head.getUint32(4, littleEndian)
      if ((allKeyBytes += keyBytes) > largestBranch) throw new BrokenDatabase('one of its keys is damaged')
      return [Buffer.from(page.bytes(keyAt, keyBytes)), Number(head.getBigUint64(8, littleEndian))]
    })
  }

  #inline({ begin, end }: { begin: number; end: number }, take: Parameters<BboltDatabase['each']>[1]): void {
    const { littleEndian } = this.#meta
    const header = new Region(this.#read, begin, end).view(begin, headerBytes)
    if (header.getUint16(8, littleEndian) !== flag.leaf) throw new BrokenDatabase('one of its buckets is damaged')
    this.#leaf(begin, end, header.getUint16(10, littleEndian), take)
  }

  #leaf(begin: number, end: number, count: number, take: Parameters<BboltDatabase['each']>[1]): void {
    const { littleEndian } = this.#meta
    const heads = new Region(this.#read, begin, end)
    // A leaf has the heads of its elements first, and then their keys and values. A `Region` buffers only a part of a
    // large leaf, so use a second one for the data: one alone would jump back and forth.
    const data = heads.holdsAll() ? heads : new Region(this.#read, begin, end)
    const tableAt = begin + headerBytes
    const table = heads.view(tableAt, count * elementBytes)
    let minKeyOffset = tableAt + table.byteLength
    for (let index = 0; index < count; index++) {
      const inTable = index * elementBytes
      const kind = table.getUint32(inTable, littleEndian)
      const keyAt = tableAt + inTable + table.getUint32(inTable + 4, littleEndian)
      const keyBytes = table.getUint32(inTable + 8, littleEndian)
      const sizeBytes = table.getUint32(inTable + 12, littleEndian)
      const valueAt = keyAt + keyBytes
      if (keyAt < minKeyOffset || keyBytes > longestKey || valueAt + sizeBytes > end)
        throw new BrokenDatabase('one of its keys is damaged')
      minKeyOffset = valueAt + sizeBytes
      take({
        key: Buffer.from(data.bytes(keyAt, keyBytes)),
        isBucket: (kind & 1) !== 0,
        sizeBytes,
        value: (each) => data.each(valueAt, sizeBytes, each),
        bucket: () => {
          if (sizeBytes < bucketBytes) throw new BrokenDatabase('one of its buckets is damaged')
          const page = Number(data.view(valueAt, bucketBytes).getBigUint64(0, littleEndian))
          // Page 0 marks an inline bucket, whose leaf follows its header.
          return page === 0 ? { begin: valueAt + bucketBytes, end: valueAt + sizeBytes } : { page }
        },
      })
    }
  }
}

const flag = { branch: 1, leaf: 2 }
/** The first two pages are meta pages. */
const firstPage = 2
/** Enough levels for more than 2⁴⁰ pages. */
const maxDepth = 48
/** The size of an element's head, in a leaf or a branch. */
const elementBytes = 16
/** The size of a bucket's header, which begins with its root page. */
const bucketBytes = 16
/** The limit of bbolt. */
const longestKey = 32768
/** No valid branch has more bytes, because bbolt splits one that exceeds a page and has more than four keys. */
const largestBranch = 2 ** 20
