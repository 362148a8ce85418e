import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire'

/** A field of a message: its number and its value. An array is a nested message. Undefined leaves the field out. */
export type Field = readonly [number, number | bigint | boolean | Uint8Array | readonly Field[] | undefined]

/** All numbers in etcd's messages are varints. Writes the fields in the given order, also those that are zero. */
export function encodeProtobuf(fields: readonly Field[]): Buffer {
  // A writer keeps its buffer, which a new one would have to grow step by step. One that has thrown is not used again.
  const writer = idleWriters.pop() ?? new BinaryWriter()
  const bytes = write(writer, fields).finish()
  idleWriters.push(writer)
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
}

const idleWriters: BinaryWriter[] = []

function write(writer: BinaryWriter, fields: readonly Field[]): BinaryWriter {
  for (const [number, value] of fields) {
    if (value === undefined) continue
    if (value instanceof Uint8Array) writer.tag(number, WireType.LengthDelimited).bytes(value)
    else if (typeof value === 'object') write(writer.tag(number, WireType.LengthDelimited).fork(), value).join()
    else writer.tag(number, WireType.Varint).int64(BigInt.asIntN(64, BigInt(value)))
  }
  return writer
}

export class BrokenMessage extends Error {}

/** A message that is decoded without a schema. A missing field is zero or empty. Bytes share the source's memory. */
export class ProtobufMessage {
  readonly #source: Buffer
  readonly #numbers: (bigint | undefined)[] = []
  /**
   * Three entries for each field with bytes: its number, and where its bytes begin and end. A buffer for each would
   * take far more memory, and a watch's message can have a million.
   */
  readonly #spans: number[] = []

  /** Throws `BrokenMessage`. */
  constructor(source: Buffer) {
    this.#source = source
    const reader = new BinaryReader(source)
    try {
      while (reader.pos < reader.len) {
        const [number, type] = reader.tag()
        if (type === WireType.Varint) this.#numbers[number] = BigInt(reader.int64())
        else if (type === WireType.LengthDelimited) {
          const length = reader.uint32()
          this.#spans.push(number, reader.pos, (reader.pos += length))
        } else reader.skip(type, number)
      }
      if (reader.pos > reader.len) throw new RangeError('premature EOF')
    } catch (cause) {
      throw new BrokenMessage((cause as Error).message, { cause })
    }
  }

  number(field: number): number {
    return Number(this.#numbers[field] ?? 0)
  }

  /** For IDs, which exceed 2^53. */
  bigint(field: number): bigint {
    return this.#numbers[field] ?? 0n
  }

  bytes(field: number): Buffer {
    for (let at = this.#spans.length - 3; at >= 0; at -= 3) if (this.#spans[at] === field) return this.#bytesAt(at)
    return nothing
  }

  allBytes(field: number): Buffer[] {
    return [...this.repeated(field)]
  }

  *repeated(field: number): Generator<Buffer> {
    for (let at = 0; at < this.#spans.length; at += 3) if (this.#spans[at] === field) yield this.#bytesAt(at)
  }

  message(field: number): ProtobufMessage {
    return new ProtobufMessage(this.bytes(field))
  }

  texts(field: number): string[] {
    return this.allBytes(field).map(String)
  }

  each<T>(field: number, read: (message: ProtobufMessage) => T): T[] {
    return this.allBytes(field).map((bytes) => read(new ProtobufMessage(bytes)))
  }

  #bytesAt(at: number): Buffer {
    return this.#source.subarray(this.#spans[at + 1], this.#spans[at + 2])
  }
}

const nothing = Buffer.alloc(0)
