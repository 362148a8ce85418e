// The numbers of the fields are those of etcd's rpc.proto and kv.proto, which are the same in all supported releases.
// Not schemas of @bufbuild/protobuf: they would add 0.4 s, over 5 %, to a restore with a million keys.
import type { KeyEvent, KeyRange, KeyValue, Transaction, Write } from './model.ts'
import { ProtobufMessage, type Field } from './protobuf.ts'

export interface RangeOptions {
  /** Default: the newest revision. */
  revision?: number | undefined
  limit?: number
  keysOnly?: boolean
  countOnly?: boolean
}

export interface RangeAnswer {
  /** The newest revision of the cluster, also if an older one was read. */
  revision: number
  /** Hexadecimal. */
  clusterId: string
  kvs: KeyValue[]
  more: boolean
  /** The number of keys in the whole range. */
  count: number
}

export interface TxnAnswer {
  succeeded: boolean
  revision: number
  /** Those keys of `otherwise` that exist. */
  found: KeyValue[]
}

export function rangeRequest({ key, end }: KeyRange, options: RangeOptions = {}): Field[] {
  // oxfmt-ignore
  return [[1, key], [2, end], [3, options.limit], [4, options.revision], [8, options.keysOnly], [9, options.countOnly]]
}

export function rangeAnswer(answer: ProtobufMessage): RangeAnswer {
  const header = answer.message(1)
  return {
    revision: header.number(3),
    clusterId: BigInt.asUintN(64, header.bigint(1)).toString(16),
    kvs: answer.each(2, keyValueOf),
    more: answer.number(3) === 1,
    count: answer.number(4),
  }
}

export function txnRequest({ guards = [], writes, otherwise = [] }: Transaction): Field[] {
  // Field 2 of a comparison is its target, and the target 2 is the key's mod revision.
  const comparesModRevision: Field = [2, 2]
  // oxfmt-ignore
  return [
    ...guards.map(({ key, modRevision }): Field => [1, [comparesModRevision, [3, key], [6, modRevision]]]),
    ...writes.map((write): Field => [2, [operation(write)]]),
    ...otherwise.map((key): Field => [3, [[1, rangeRequest({ key })]]]),
  ]
}

export function txnAnswer(answer: ProtobufMessage): TxnAnswer {
  const succeeded = answer.number(2) === 1
  const readKeys = succeeded ? [] : answer.each(3, (each) => each.message(1).each(2, keyValueOf)).flat()
  return { succeeded, revision: answer.message(1).number(3), found: readKeys }
}

export function watchRequest({ key, end }: KeyRange, from: number): Field[] {
  // oxfmt-ignore
  return [[1, [[1, key], [2, end], [3, from]]]]
}

export function watchAnswer(answer: ProtobufMessage): {
  /** Decoded as they are taken. */
  events: IteratorObject<KeyEvent>
  /** The revision of the last compaction if the watch has asked for an older one, else 0. */
  compacted: number
  /** The reason, if etcd has cancelled the watch. */
  refusal: string | undefined
} {
  return {
    events: answer.repeated(11).map((bytes) => {
      const event = new ProtobufMessage(bytes)
      return Object.assign(keyValueOf(event.message(2)), { type: event.number(1) === 1 ? 'delete' : 'put' } as const)
    }),
    compacted: answer.number(5),
    refusal: answer.number(4) === 1 ? answer.bytes(6).toString() : undefined,
  }
}

/** etcd's database stores each revision of a key in this form, too. */
export function keyValueOf(message: ProtobufMessage): KeyValue {
  return {
    key: message.bytes(1),
    createRevision: message.number(2),
    modRevision: message.number(3),
    version: message.number(4),
    value: message.bytes(5),
    lease: message.bigint(6),
  }
}

function operation(write: Write): Field {
  // oxfmt-ignore
  return write.type === 'put'
    ? [2, [[1, write.key], [2, write.value], [3, write.lease || undefined]]]
    : [3, [[1, write.key], [2, write.end]]]
}
