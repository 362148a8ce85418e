import type { KeyEvent, KeyValue } from '../kv/model.ts'
import { encodeProtobuf } from '../kv/protobuf.ts'
import { Region, type ReadBytes } from './bbolt-bytes.ts'

/**
 * Receives one record of etcd's database. In the bucket of all revisions, `key` is the revision (see `revisionKey`),
 * and `value` is the protobuf message with the key and value that clients see.
 */
export type OnRecord = (key: Buffer, value: Buffer) => unknown

/**
 * Converts the events of complete revisions to the records that etcd would store for them. Each record follows the
 * lengths of its key (one byte) and of its value (four bytes).
 */
export function changeRecords(events: readonly KeyEvent[]): Buffer {
  const pieces: Buffer[] = []
  let revision = 0
  let subRevision = 0
  for (const event of events) {
    const { type, key, modRevision } = event
    subRevision = modRevision === revision ? subRevision + 1 : 0
    revision = modRevision
    const name = revisionKey(revision, subRevision, type === 'delete')
    const stored = type === 'delete' ? encodeProtobuf([[1, key]]) : putRecord(event)
    const lengths = Buffer.allocUnsafe(lengthsBytes)
    lengths.writeUInt32BE(stored.length, lengths.writeUInt8(name.length))
    pieces.push(lengths, name, stored)
  }
  return Buffer.concat(pieces)
}

/**
 * Encodes a put as etcd stores it. Empty fields must be left out as etcd does, because its hashes cover these bytes.
 */
export function putRecord({ key, value, createRevision, modRevision, version, lease }: KeyValue): Buffer {
  // oxfmt-ignore
  return encodeProtobuf([
    [1, key], [2, createRevision], [3, modRevision], [4, version], [5, value.length === 0 ? undefined : value], [6, lease || undefined],
  ])
}

/** Reads a file of `changeRecords`. */
export function eachChange(read: ReadBytes, sizeBytes: number, take: OnRecord): void {
  const region = new Region(read, 0, sizeBytes)
  for (let offset = 0; offset < sizeBytes;) {
    const lengths = region.view(offset, lengthsBytes)
    const keyBytes = lengths.getUint8(0)
    const valueBytes = lengths.getUint32(1)
    const record = joinPieces(keyBytes + valueBytes, (each) =>
      region.each(offset + lengthsBytes, keyBytes + valueBytes, each),
    )
    take(record.subarray(0, keyBytes), record.subarray(keyBytes))
    offset += lengthsBytes + record.length
  }
}

const lengthsBytes = 5

/** Copies pieces into one buffer. */
export function joinPieces(sizeBytes: number, pieces: (take: (piece: Uint8Array) => void) => void): Buffer {
  const bytes = Buffer.allocUnsafe(sizeBytes)
  let offset = 0
  pieces((piece) => {
    bytes.set(piece, offset)
    offset += piece.length
  })
  return bytes
}

/**
 * Builds the key under which etcd stores a change: eight bytes for the revision, `_`, eight bytes for `subRevision`,
 * which counts the changes within a revision, and `t` (tombstone) for a deletion.
 */
export function revisionKey(revision: number, subRevision = 0, isDeletion = false): Buffer {
  const key = Buffer.allocUnsafe(isDeletion ? 18 : 17)
  key.writeBigUInt64BE(BigInt(revision))
  key.write('_', 8)
  key.writeBigUInt64BE(BigInt(subRevision), 9)
  if (isDeletion) key.write('t', 17)
  return key
}
