import { BrokenDatabase, type ReadBytes } from './bbolt-bytes.ts'

/** The first pages of a bbolt database, the format of etcd's data: https://github.com/etcd-io/bbolt */
export interface DatabaseMeta {
  pageSize: number
  /** Number of pages in use. All page numbers are smaller. */
  pages: number
  /** Page number of the root bucket. */
  root: number
  /** Byte order of the host that wrote the database. Only s390x is big-endian. */
  littleEndian: boolean
}

/** Size of the header of each page. */
export const headerBytes = 16

export function readMeta(read: ReadBytes, sizeBytes: number): DatabaseMeta {
  const { txid: _, ...meta } = readNewestMeta(read, sizeBytes)
  return meta
}

/** There are two meta pages. The newest valid one counts. */
export function readNewestMeta(read: ReadBytes, sizeBytes: number): DatabaseMeta & { txid: bigint } {
  const first = 2 * smallestPage > sizeBytes ? undefined : metaAt(read, 0)
  // If the first one is damaged, the page size is unknown, so the second one can begin at several places.
  const offsets = (first === undefined ? pageSizes : [first.pageSize]).filter((size) => 2 * size <= sizeBytes)
  const metas = [first, ...offsets.map((size) => metaAt(read, size))].filter((meta) => meta !== undefined)
  const [newest] = metas.toSorted((a, b) => (a.txid < b.txid ? 1 : -1))
  if (newest === undefined) throw new BrokenDatabase('it does not begin like a database of etcd')
  const { pageSize, pages } = newest
  if (pages * pageSize > sizeBytes)
    throw new BrokenDatabase(`its database needs ${pages * pageSize} bytes, but the file has only ${sizeBytes}`)
  return newest
}

const smallestPage = 512
const pageSizes = [512, 1024, 2048, 4096, 8192, 16384, 32768, 65536]
const metaBytes = 64
const checkedBytes = 56
export const magic = 0xed0cdaed
export const formatVersion = 2

/**
 * Returns undefined for an invalid meta page. The offsets are those of bbolt's struct `Meta`: magic (0), format version
 * (4), page size (8), root page (16), page count (40), transaction ID (48), and a checksum of all these (56).
 */
function metaAt(read: ReadBytes, position: number): (DatabaseMeta & { txid: bigint }) | undefined {
  const bytes = read(position + headerBytes, metaBytes)
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  const littleEndian = view.getUint32(0, true) === magic
  if (!littleEndian && view.getUint32(0, false) !== magic) return undefined
  const pageSize = view.getUint32(8, littleEndian)
  if (view.getUint32(4, littleEndian) !== formatVersion || !pageSizes.includes(pageSize)) return undefined
  if (view.getBigUint64(56, littleEndian) !== fnv1a(bytes.subarray(0, checkedBytes))) return undefined
  return {
    pageSize,
    littleEndian,
    root: Number(view.getBigUint64(16, littleEndian)),
    pages: Number(view.getBigUint64(40, littleEndian)),
    txid: view.getBigUint64(48, littleEndian),
  }
}

export function fnv1a(bytes: Uint8Array): bigint {
  let hash = 0xcbf29ce484222325n
  for (const byte of bytes) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n)
  return hash
}
