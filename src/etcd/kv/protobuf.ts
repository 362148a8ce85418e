import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire'

/** A field of a message: its number and its value. An array is a nested message. Undefined leaves the field out. */
export type Field = readonly [number, number | bigint | boolean | Uint8Array | readonly Field[] | undefined]

/** All numbers in etcd's messages are varints. Writes the fields in the given order, also those that are zero. */
export function encodeProtobuf(fields: readonly Field[]): Buffer {
  const bytes = write(new BinaryWriter(), fields).finish()
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
}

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
  readonly #numbers: (bigint | undefined)[] = []
  readonly #bytes: (Buffer[] | undefined)[] = []

  /** Throws `BrokenMessage`. */
  constructor(source: Buffer) {
    const reader = new BinaryReader(source)
    try {
      while (reader.pos < reader.len) {
        const [number, type] = reader.tag()
        if (type === WireType.Varint) this.#numbers[number] = BigInt(reader.int64())
        else if (type === WireType.LengthDelimited) (this.#bytes[number] ??= []).push(reader.bytes() as Buffer)
        else reader.skip(type, number)
      }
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
    return this.#bytes[field]?.at(-1) ?? nothing
  }

  allBytes(field: number): Buffer[] {
    return this.#bytes[field] ?? []
  }

  message(field: number): ProtobufMessage {
    return new ProtobufMessage(this.bytes(field))
  }

  texts(field: number): string[] {
    return (this.#bytes[field] ?? []).map(String)
  }

  each<T>(field: number, read: (message: ProtobufMessage) => T): T[] {
    return this.allBytes(field).map((bytes) => read(new ProtobufMessage(bytes)))
  }
}

const nothing = Buffer.alloc(0)
