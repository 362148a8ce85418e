/** A field of a message: its number and its value. An array is a nested message. Undefined leaves the field out. */
export type Field = readonly [number, number | bigint | boolean | Uint8Array | readonly Field[] | undefined]

/** etcd's messages use only two of protobuf's encodings: numbers of variable length, and bytes after their length. */
export function encode(fields: readonly Field[]): Buffer {
  const pieces: Uint8Array[] = []
  for (const [number, value] of fields) {
    if (value === undefined) continue
    if (typeof value === 'object') {
      const bytes = value instanceof Uint8Array ? value : encode(value)
      pieces.push(varint(number * 8 + 2), varint(bytes.length), bytes)
    } else pieces.push(varint(number * 8), varint(typeof value === 'boolean' ? Number(value) : value))
  }
  return Buffer.concat(pieces)
}

export class BrokenMessage extends Error {}

/** A decoded message. As in protobuf, a field that is missing is zero or empty. */
export class Message {
  readonly #numbers: (number | bigint | undefined)[] = []
  readonly #bytes: (Buffer[] | undefined)[] = []
  readonly #source: Buffer
  #at = 0

  /** Throws `BrokenMessage`. */
  constructor(source: Buffer) {
    this.#source = source
    while (this.#at < source.length) {
      const tag = Number(this.#varint())
      const [number, encoding] = [Math.floor(tag / 8), tag % 8]
      if (encoding === 0) this.#numbers[number] = this.#varint()
      else if (encoding === 2) (this.#bytes[number] ??= []).push(this.#take(Number(this.#varint())))
      else if (encoding === 1 || encoding === 5) this.#take(encoding === 1 ? 8 : 4)
      else throw new BrokenMessage(`a field has the unknown encoding ${encoding}`)
    }
  }

  number(field: number): number {
    return Number(this.#numbers[field] ?? 0)
  }

  /** For IDs, which exceed 2^53. */
  bigint(field: number): bigint {
    return BigInt(this.#numbers[field] ?? 0)
  }

  bytes(field: number): Buffer {
    return this.#bytes[field]?.at(-1) ?? nothing
  }

  allBytes(field: number): Buffer[] {
    return this.#bytes[field] ?? []
  }

  message(field: number): Message {
    return new Message(this.bytes(field))
  }

  texts(field: number): string[] {
    return (this.#bytes[field] ?? []).map(String)
  }

  each<T>(field: number, read: (message: Message) => T): T[] {
    return this.allBytes(field).map((bytes) => read(new Message(bytes)))
  }

  #take(length: number): Buffer {
    if (length < 0 || this.#at + length > this.#source.length) throw new BrokenMessage('a field is incomplete')
    return this.#source.subarray(this.#at, (this.#at += length))
  }

  /** Seven bytes still fit into a number, which is much faster than a bigint. */
  #varint(): number | bigint {
    let small = 0
    for (let factor = 1; factor < 2 ** 49; factor *= 128) {
      const byte = this.#byte()
      small += (byte & 0x7f) * factor
      if (byte < 0x80) return small
    }
    let large = BigInt(small)
    for (let shift = 49n; shift < 70n; shift += 7n) {
      const byte = this.#byte()
      large |= BigInt(byte & 0x7f) << shift
      if (byte < 0x80) return BigInt.asIntN(64, large)
    }
    throw new BrokenMessage('a number is too long')
  }

  #byte(): number {
    const byte = this.#source[this.#at++]
    if (byte === undefined) throw new BrokenMessage('a number is incomplete')
    return byte
  }
}

const nothing = Buffer.alloc(0)

function varint(value: number | bigint): Uint8Array {
  if (typeof value === 'number' && value >= 0 && value < 0x80) return Uint8Array.of(value)
  const bytes: number[] = []
  let rest = BigInt.asUintN(64, BigInt(value))
  for (; rest >= 0x80n; rest >>= 7n) bytes.push(Number(rest & 0x7fn) | 0x80)
  return Uint8Array.from([...bytes, Number(rest)])
}
