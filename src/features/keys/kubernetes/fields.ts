import { decode } from 'cborg'

import type { ProtobufMessage } from '#etcd/kv/protobuf.ts'

/** Reads a field by its number in protobuf, or by its name in JSON. */
type Field<T> = (number: number, name: string) => T

/**
 * Reads the fields of a Kubernetes object in the same way, whether etcd stores it as protobuf, JSON or CBOR. For
 * example, `part(1, 'metadata').text(1, 'name')` is its name. `part` and `parts` return nested objects.
 */
export interface ObjectFields {
  text: Field<string>
  texts: Field<string[]>
  number: Field<number>
  timeMs: Field<number | undefined>
  map: Field<Map<string, string>>
  part: Field<ObjectFields>
  parts: Field<ObjectFields[]>
  /** A nested message in protobuf, whose fields JSON has directly in the enclosing object. */
  inline: (number: number) => ObjectFields
}

export function inProtobuf(message: ProtobufMessage): ObjectFields {
  return {
    text: (field) => message.bytes(field).toString(),
    texts: (field) => message.texts(field),
    number: (field) => message.number(field),
    timeMs(field) {
      const time = message.message(field)
      return new Date(1000 * time.number(1) + time.number(2) / 1e6).getTime() || undefined
    },
    map: (field) => new Map(message.each(field, (entry) => [entry.bytes(1).toString(), entry.bytes(2).toString()])),
    part: (field) => inProtobuf(message.message(field)),
    parts: (field) => message.each(field, inProtobuf),
    inline: (field) => inProtobuf(message.message(field)),
  }
}

export function inJson(json: unknown): ObjectFields {
  const recordOf = (value: unknown): Record<string, unknown> => (typeof value === 'object' ? { ...value } : {})
  const textOf = (value: unknown): string => (typeof value === 'string' ? value : '')
  const listOf = (value: unknown): unknown[] => (Array.isArray(value) ? value : [])
  const record = recordOf(json)
  return {
    text: (_, name) => textOf(record[name]),
    texts: (_, name) => listOf(record[name]).map(textOf),
    number: (_, name) => (typeof record[name] === 'number' ? record[name] : 0),
    timeMs: (_, name) => Date.parse(textOf(record[name])) || undefined,
    map: (_, name) => new Map(Object.entries(recordOf(record[name])).map(([key, value]) => [key, textOf(value)])),
    part: (_, name) => inJson(record[name]),
    parts: (_, name) => listOf(record[name]).map(inJson),
    inline: () => inJson(json),
  }
}

/** A broken value has no fields. */
export function inCbor(bytes: Buffer): ObjectFields {
  // Kubernetes stores all texts as bytes, also the names of fields.
  const asJson = (value: unknown): unknown => {
    if (value instanceof Uint8Array) return Buffer.from(value).toString()
    if (Array.isArray(value)) return value.map(asJson)
    return value instanceof Map ? Object.fromEntries([...value].map((entry) => entry.map(asJson))) : value
  }
  try {
    return inJson(asJson(decode(bytes, { useMaps: true })))
  } catch {
    return inJson({})
  }
}
