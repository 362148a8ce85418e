/** Returns exactly these bytes of a file. */
export type ReadBytes = (position: number, length: number) => Uint8Array

/** The database is damaged, incomplete or not from etcd. The message says why. */
export class BrokenDatabase extends Error {}

/**
 * Thrown if the database is on a host and these bytes have not been fetched yet. The caller fetches them and reads
 * again.
 */
export class NotFetched extends Error {}

const windowBytes = 1024 * 1024

/** Reads a region of a file in small parts, as the region can be as large as the file. */
export class Region {
  readonly #read: ReadBytes
  readonly #end: number
  readonly #begin: number
  #windowAt: number
  #window: Uint8Array = new Uint8Array()

  constructor(read: ReadBytes, begin: number, end: number) {
    this.#read = read
    this.#begin = begin
    this.#windowAt = begin
    this.#end = end
  }

  /** Whether the whole region fits into the window, the part that is in memory. */
  holdsAll(): boolean {
    return this.#end - this.#begin <= windowBytes
  }

  /** Returns at most `windowBytes`. The result is only valid until the next call. */
  bytes(position: number, length: number): Uint8Array {
    if (position < this.#windowAt || position + length > this.#windowAt + this.#window.length) {
      if (position < this.#begin || position + length > this.#end || length > windowBytes)
        throw new BrokenDatabase('a page extends beyond the end of the database')
      // Read small regions completely, so that each is read only once.
      const from = this.holdsAll() ? this.#begin : position
      this.#window = this.#read(from, Math.min(windowBytes, this.#end - from))
      this.#windowAt = from
    }
    return this.#window.subarray(position - this.#windowAt, position - this.#windowAt + length)
  }

  view(position: number, length: number): DataView {
    const bytes = this.bytes(position, length)
    return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  }

  /** Passes any number of bytes to `take`, in pieces. */
  each(position: number, length: number, take: (piece: Uint8Array) => void): void {
    for (let at = position; at < position + length;) {
      const piece = this.bytes(at, Math.min(windowBytes, position + length - at))
      take(piece)
      at += piece.length
    }
  }
}
