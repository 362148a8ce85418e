/** Returns exactly these bytes of a file. */
export type ReadBytes = (position: number, length: number) => Uint8Array

/** The database is damaged, incomplete or not from etcd. The message says why. */
export class BrokenDatabase extends Error {}

/** The file is on another machine, and these bytes are still missing here. The reading is repeated with them. */
export class NotFetched extends Error {}

const windowBytes = 1024 * 1024

/** Reads a region of a file in small parts, as the region can be as large as the file. */
export class Region {
  readonly #read: ReadBytes
  readonly #end: number
  readonly #begin: number
  #at: number
  #held: Uint8Array = new Uint8Array()

  constructor(read: ReadBytes, begin: number, end: number) {
    this.#read = read
    this.#begin = begin
    this.#at = begin
    this.#end = end
  }

  holdsAll(): boolean {
    return this.#end - this.#begin <= windowBytes
  }

  /** Returns at most `windowBytes`. The result is only valid until the next call. */
  bytes(position: number, length: number): Uint8Array {
    if (position < this.#at || position + length > this.#at + this.#held.length) {
      if (position < this.#begin || position + length > this.#end || length > windowBytes)
        throw new BrokenDatabase('a page extends beyond the end of the database')
      // Read small regions completely, so that each is read only once.
      const from = this.holdsAll() ? this.#begin : position
      this.#held = this.#read(from, Math.min(windowBytes, this.#end - from))
      this.#at = from
    }
    return this.#held.subarray(position - this.#at, position - this.#at + length)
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
