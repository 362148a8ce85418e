import { writeSync } from 'node:fs'

import { fnv1a, formatVersion, headerBytes, magic, type DatabaseMeta } from './bbolt-meta.ts'
import type { Child } from './bbolt.ts'
import type { OnRecord } from './changes.ts'

/** A key with its value in a leaf. */
type Entry = readonly [key: Buffer, value: Buffer]
type PutPage = (page: Buffer, position: number) => void

/**
 * Writes a bbolt database, etcd's file format, from records in key order. Call `bucket` or `keep` for each bucket, then
 * `finish`. Each bucket is a B+ tree of pages, which is built from the leaves up, so that little stays in memory. A
 * root bucket lists the other buckets, and the two meta pages at the start of the file point to it. The byte offsets
 * are those of bbolt's structs.
 */
export class DatabaseWriter {
  readonly #put: PutPage
  readonly #lastTxid: bigint | undefined
  readonly #pageSize: number
  readonly #littleEndian: boolean
  readonly #buckets: Entry[] = []
  #pages: number

  /**
   * `to` is a file descriptor, or a function that receives the pages. To append to an existing database, pass its
   * number of pages and its last transaction ID as `existing`.
   */
  constructor(
    to: number | PutPage,
    { pageSize, littleEndian }: Pick<DatabaseMeta, 'pageSize' | 'littleEndian'>,
    existing?: { pages: number; txid: bigint },
  ) {
    this.#put = typeof to === 'number' ? (page, position) => writeAll(to, page, position) : to
    this.#pages = existing?.pages ?? freelistPage + 1
    this.#lastTxid = existing?.txid
    this.#pageSize = pageSize
    this.#littleEndian = littleEndian
  }

  /**
   * Writes one bucket, whose records `fill` passes to `add`. Buckets must come in the order of their names, and the
   * buffers must not change after `add`. To append to an existing bucket, pass its right `edge`: for each branch from
   * the root to the last leaf, the list of its children.
   */
  bucket(name: string, fill: (add: OnRecord) => void, edge: readonly Child[][] = []): void {
    // A bucket's header has the page of its root, and a counter that stays 0.
    const header = Buffer.alloc(16)
    viewOf(header).setBigUint64(0, BigInt(this.#tree(fill, 0, edge)), this.#littleEndian)
    this.#buckets.push([Buffer.from(name, 'latin1'), header])
  }

  /** Keeps a bucket of the existing database unchanged. `value` is its entry in the root bucket. */
  keep(name: Buffer, value: Buffer): void {
    this.#buckets.push([name, value])
  }

  /** Writes the root bucket and the meta pages. Returns the size of the database. */
  finish(): number {
    const littleEndian = this.#littleEndian
    const root = this.#tree((add) => this.#buckets.forEach(([name, header]) => add(name, header)), holdsBucket)
    const lastTxid = this.#lastTxid
    if (lastTxid === undefined) this.#write(this.#blank(headerBytes), flag.freelist, 0, freelistPage)
    // A continued database gets no freelist, so bbolt scans it for free pages. It also gets the next even transaction
    // ID, because the first meta page must have an even one.
    const [freelist, txid] = lastTxid === undefined ? [freelistPage, 0n] : [noFreelist, (lastTxid | 1n) + 1n]
    for (const id of [0, 1]) {
      const page = this.#blank(headerBytes)
      const meta = page.subarray(headerBytes)
      const view = viewOf(meta)
      for (const [index, value] of [magic, formatVersion, this.#pageSize].entries())
        view.setUint32(4 * index, value, littleEndian)
      // The root bucket and its counter, the list of free pages, the number of pages, the transaction.
      for (const [index, value] of [root, 0, freelist, this.#pages, txid + BigInt(id)].entries())
        view.setBigUint64(16 + 8 * index, BigInt(value), littleEndian)
      // The checksum of all fields before it.
      view.setBigUint64(56, fnv1a(meta.subarray(0, 56)), littleEndian)
      this.#write(page, flag.meta, 0, id)
    }
    return this.#pages * this.#pageSize
  }

  /** Writes a tree, and returns the page of its root. `kind` is `holdsBucket` if the values are buckets, else 0. */
  #tree(fill: (add: OnRecord) => void, kind: number, edge: readonly Child[][] = []): number {
    const leaves: Child[] = [...(edge.at(-1) ?? [])]
    const branches: Child[] = []
    let entries: Entry[] = []
    let sizeBytes: number = headerBytes
    const endLeaf = (): void => {
      // Remember the leaf's first key as a copy. The original may share its memory with a large value, and keep that
      // alive.
      leaves.push([Buffer.from(new Uint8Array(entries[0]?.[0] ?? []).buffer), this.#leaf(entries, sizeBytes, kind)])
      // Write branches early to save memory, but hold enough leaves back to fill the last branches.
      if (leaves.length >= 2 * leavesPerBatch) branches.push(...this.#branches(leaves.splice(0, leavesPerBatch)))
      ;[entries, sizeBytes] = [[], headerBytes]
    }
    fill((key, value) => {
      const entryBytes = elementBytes + key.length + value.length
      // As in bbolt, a leaf gets at least two keys, even if it then needs overflow pages.
      if (entries.length >= 2 && sizeBytes + entryBytes > this.#rounded(sizeBytes)) endLeaf()
      entries.push([key, value])
      sizeBytes += entryBytes
    })
    endLeaf()
    let level = leaves.length === 1 ? leaves : [...branches, ...this.#branches(leaves)]
    // When appending, rebuild each branch of the edge, with the new pages in place of its last child. So all leaves
    // keep the same depth, which bbolt needs to merge neighbours.
    for (const above of edge.slice(0, -1).toReversed()) level = this.#branches([...above.slice(0, -1), ...level])
    while (level.length > 1) level = this.#branches(level)
    return level[0]?.[1] ?? 0
  }

  #leaf(entries: readonly Entry[], sizeBytes: number, kind: number): number {
    const page = this.#blank(sizeBytes)
    const view = viewOf(page)
    let offset = headerBytes + entries.length * elementBytes
    for (const [index, [key, value]] of entries.entries()) {
      const head = headerBytes + index * elementBytes
      for (const [field, number] of [kind, offset - head, key.length, value.length].entries())
        view.setUint32(head + 4 * field, number, this.#littleEndian)
      offset += key.copy(page, offset)
      offset += value.copy(page, offset)
    }
    return this.#write(page, flag.leaf, entries.length)
  }

  /**
   * Writes one level of branches above these pages. Spreads them evenly, as bbolt panics at a branch with only one
   * child.
   */
  #branches(children: readonly Child[]): Child[] {
    const longest = children.reduce((max, [key]) => Math.max(max, key.length), 0)
    const childrenPerBranch = Math.max(4, Math.floor((this.#pageSize - headerBytes) / (elementBytes + longest)))
    const branchCount = Math.ceil(children.length / childrenPerBranch)
    const border = (index: number): number => Math.floor((index * children.length) / branchCount)
    return Array.from({ length: branchCount }, (_, index) =>
      this.#branch(children.slice(border(index), border(index + 1))),
    )
  }

  #branch(children: readonly Child[]): Child {
    const page = this.#blank(children.reduce((sum, [key]) => sum + elementBytes + key.length, headerBytes))
    const view = viewOf(page)
    let offset = headerBytes + children.length * elementBytes
    for (const [index, [key, child]] of children.entries()) {
      const head = headerBytes + index * elementBytes
      view.setUint32(head, offset - head, this.#littleEndian)
      view.setUint32(head + 4, key.length, this.#littleEndian)
      view.setBigUint64(head + 8, BigInt(child), this.#littleEndian)
      offset += key.copy(page, offset)
    }
    return [children[0]?.[0] ?? Buffer.alloc(0), this.#write(page, flag.branch, children.length)]
  }

  #rounded(sizeBytes: number): number {
    return Math.ceil(sizeBytes / this.#pageSize) * this.#pageSize
  }

  #blank(sizeBytes: number): Buffer {
    return Buffer.alloc(this.#rounded(sizeBytes))
  }

  /** Fills in the page's header (ID, type, number of elements, overflow pages), writes it, and returns its ID. */
  #write(page: Buffer, flags: number, count: number, id = this.#pages): number {
    const view = viewOf(page)
    const span = page.length / this.#pageSize
    view.setBigUint64(0, BigInt(id), this.#littleEndian)
    view.setUint16(8, flags, this.#littleEndian)
    view.setUint16(10, count, this.#littleEndian)
    view.setUint32(12, span - 1, this.#littleEndian)
    this.#put(page, id * this.#pageSize)
    this.#pages = Math.max(this.#pages, id + span)
    return id
  }
}

export function writeAll(descriptor: number, bytes: Uint8Array, position: number): void {
  for (let done = 0; done < bytes.length;)
    done += writeSync(descriptor, bytes, done, bytes.length - done, position + done)
}

function viewOf(bytes: Buffer): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
}

const flag = { branch: 0x01, leaf: 0x02, meta: 0x04, freelist: 0x10 }
const holdsBucket = 1
const elementBytes = 16
const leavesPerBatch = 1000
/** The page number of the freelist, which follows the two meta pages and is empty. */
const freelistPage = 2
const noFreelist = 2n ** 64n - 1n
