import { writeFileSync } from 'node:fs'

import { readingAhead } from '../snapshot/file-bytes.ts'

/** A file that only grows, and needs few system calls for many small pieces. */
export class SpoolFile {
  readonly #descriptor: number
  #writtenBytes = 0
  /** The end of the file, which is not written yet. */
  readonly #tail = Buffer.allocUnsafeSlow(bufferBytes)
  #tailBytes = 0
  readonly #readWritten: ReturnType<typeof readingAhead>

  /** The file must be empty, and open for reading and writing. */
  constructor(descriptor: number) {
    this.#descriptor = descriptor
    this.#readWritten = readingAhead(descriptor)
  }

  /** Returns the position of the bytes. */
  append(bytes: Uint8Array): number {
    const at = this.#writtenBytes + this.#tailBytes
    if (this.#tailBytes + bytes.length > bufferBytes) {
      this.#write(this.#tail.subarray(0, this.#tailBytes))
      this.#tailBytes = 0
    }
    if (bytes.length > bufferBytes) this.#write(bytes)
    else {
      this.#tail.set(bytes, this.#tailBytes)
      this.#tailBytes += bytes.length
    }
    return at
  }

  /** Reads what one call of `append` has stored. The result may share its memory, so copy it to keep it for long. */
  read(at: number, length: number): Buffer {
    const inTail = at - this.#writtenBytes
    return inTail < 0 ? this.#readWritten(at, length) : Buffer.from(this.#tail.subarray(inTail, inTail + length))
  }

  #write(bytes: Uint8Array): void {
    writeFileSync(this.#descriptor, bytes)
    this.#writtenBytes += bytes.length
  }
}

const bufferBytes = 256 * 1024
