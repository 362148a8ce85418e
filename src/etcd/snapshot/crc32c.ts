/** CRC-32C, which etcd's `snapshot status` prints as the hash. Node has no function for it. */
export class Crc32c {
  #state = -1

  update(bytes: Uint8Array): void {
    let crc = this.#state
    let at = 0
    // Eight bytes at a time, as a snapshot can have gigabytes. For a short key, the view would cost more than it saves.
    if (bytes.length >= 64) {
      const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
      for (const end = bytes.length - 7; at < end; at += 8) {
        const low = crc ^ view.getInt32(at, true)
        const high = view.getInt32(at + 4, true)
        crc =
          entry(1792 + (low & 0xff)) ^
          entry(1536 + ((low >>> 8) & 0xff)) ^
          entry(1280 + ((low >>> 16) & 0xff)) ^
          entry(1024 + (low >>> 24)) ^
          entry(768 + (high & 0xff)) ^
          entry(512 + ((high >>> 8) & 0xff)) ^
          entry(256 + ((high >>> 16) & 0xff)) ^
          entry(high >>> 24)
      }
    }
    for (; at < bytes.length; at++) crc = entry((crc ^ byte(bytes, at)) & 0xff) ^ (crc >>> 8)
    this.#state = crc
  }

  digest(): number {
    return (this.#state ^ 0xffffffff) >>> 0
  }
}

const table = makeTable()

function makeTable(): Int32Array {
  const entries = new Int32Array(2048)
  for (let value = 0; value < 256; value++) {
    let crc = value
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? (crc >>> 1) ^ 0x82f63b78 : crc >>> 1
    entries[value] = crc
  }
  for (let index = 256; index < entries.length; index++) {
    const before = entries[index - 256] ?? 0
    entries[index] = (before >>> 8) ^ (entries[before & 0xff] ?? 0)
  }
  return entries
}

function entry(index: number): number {
  return table[index] as number
}

function byte(bytes: Uint8Array, at: number): number {
  return bytes[at] as number
}
