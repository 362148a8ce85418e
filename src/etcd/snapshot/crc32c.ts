import crc32c from 'crc-32/crc32c.js'

/** CRC-32C, which etcd's `snapshot status` prints as the hash. Node has no function for it. */
export class Crc32c {
  #signed = 0

  update(bytes: Uint8Array): void {
    this.#signed = crc32c.buf(bytes, this.#signed)
  }

  digest(): number {
    return this.#signed >>> 0
  }
}
