import crc32c from 'crc-32/crc32c.js'

import { encodeProtobuf, type Field } from '#etcd/kv/protobuf.ts'

/** A record of a write-ahead log: its type and the fields of its data. */
export type LogRecord = readonly [number, readonly Field[]]

const put = encodeProtobuf([[4, [[1, Buffer.from('key')]]]])

export function entry(term: number, index: number, data: Buffer = put): LogRecord {
  return [
    2,
    [
      [1, 0],
      [2, term],
      [3, index],
      [4, data],
    ],
  ]
}

export function state(term: number, commit: number): LogRecord {
  return [
    3,
    [
      [1, term],
      [3, commit],
    ],
  ]
}

export function snapshot(term: number, index: number): LogRecord {
  return [
    5,
    [
      [1, index],
      [2, term],
    ],
  ]
}

/** One file of a log, without the zeros at its end. */
export function logFile(records: readonly LogRecord[], { memberId = '1', clusterId = '2' } = {}): Buffer {
  const metadata: LogRecord = [
    1,
    [
      [1, BigInt(`0x${memberId}`)],
      [2, BigInt(`0x${clusterId}`)],
    ],
  ]
  let crc = 12_345
  const frames = [[4, []] as const, metadata, ...records].map(([type, fields]) => {
    const data = encodeProtobuf(fields)
    crc = crc32c.buf(data, crc) >>> 0
    const record = encodeProtobuf([
      [1, type],
      [2, crc],
      [3, data],
    ])
    const frame = Buffer.alloc(8 + Math.ceil(record.length / 8) * 8)
    frame.writeUInt32LE(record.length)
    if (record.length % 8 > 0) frame[7] = 0x88 - (record.length % 8)
    frame.set(record, 8)
    return frame
  })
  return Buffer.concat(frames)
}
