// Reads where a write-ahead log ends, and continues it. The format is the same in etcd 3.3 to 3.7: see
// server/storage/wal (decoder.go, wal.go, walpb/record.proto), and raftpb/raft.proto in etcd-io/raft.
import crc32c from 'crc-32/crc32c.js'

import { BrokenMessage, encodeProtobuf, ProtobufMessage, type Field } from './kv/protobuf.ts'

/** An entry of a raft log. Of two logs, the one that ends with the higher term is newer, and then the longer one. */
export interface LogPosition {
  term: number
  index: number
}

/** What one file of a log says. */
export interface LogFile {
  /** The bytes up to the end of the last whole record. Zeros follow, or a write that a crash has cut off. */
  usedBytes: number
  /** The checksum of all records so far, which the next one continues. */
  crc: number
  /** The member's raft state. It stores a higher `commit` only together with the next entry, or not at all. */
  state: { term: number; commit: number }
  /** Undefined in a file that was just begun. */
  lastEntry: LogPosition | undefined
  /** No later entry changes keys, leases, users or alarms. */
  lastChange: number
  snapshots: LogPosition[]
}

export type LogEnd = Pick<LogFile, 'usedBytes' | 'crc' | 'state' | 'lastChange'> & { last: LogPosition }

export class BrokenLog extends Error {}

/**
 * `bytes` are the first of a file of `sizeBytes`. Returns undefined if the records go on after them. Throws `BrokenLog`
 * for a damaged record, behind which acknowledged writes may lie.
 */
export function readLogFile(bytes: Buffer, sizeBytes: number): LogFile | undefined {
  const state = { term: 0, commit: 0 }
  const file: LogFile = { usedBytes: 0, crc: 0, state, lastEntry: undefined, lastChange: 0, snapshots: [] }
  while (file.usedBytes + 8 <= bytes.length) {
    // Each record follows 8 bytes: its length, and in the highest byte its padding to a multiple of 8.
    const start = file.usedBytes + 8
    const length = bytes.readUIntLE(file.usedBytes, 6)
    const end = start + length + (bytes.readUInt8(start - 1) & 0x07)
    if (length === 0 || end > sizeBytes) return file
    if (end > bytes.length) return undefined
    if (!addRecord(file, bytes.subarray(start, start + length))) {
      if (isTorn(bytes, start, end)) return file
      throw new BrokenLog(`the record at byte ${start} is damaged`)
    }
    file.usedBytes = end
  }
  return bytes.length < sizeBytes ? undefined : file
}

/** `earlier` are the files before the `newest`, back to one with an entry, the later ones first. */
export function endOfLog(newest: LogFile, earlier: readonly LogFile[] = []): LogEnd {
  const { usedBytes, crc, state } = newest
  const files = [newest, ...earlier]
  const { lastEntry = { term: 0, index: 0 }, lastChange = 0 } = files.find((file) => file.lastEntry) ?? {}
  // A snapshot from the leader replaces all entries. It counts once its index is stored as committed.
  const [snapshot] = files
    .flatMap(({ snapshots }) => snapshots)
    .filter((each) => each.index <= state.commit && (each.index > lastEntry.index || each.term > lastEntry.term))
    .toSorted((a, b) => b.index - a.index)
  if (snapshot !== undefined) return { usedBytes, crc, state, last: snapshot, lastChange: snapshot.index }
  return { usedBytes, crc, state, last: lastEntry, lastChange }
}

/**
 * The records with which etcd applies a whole log without a quorum, and then exits. They add the member `markerId`,
 * remove the log's own member, and commit everything. A removed member closes its database and ends, and the marker in
 * that database proves that all entries before it are there. Raft also needs it, as the last voter cannot be removed.
 */
export function closingRecords({ crc, state, last }: LogEnd, memberId: bigint, markerId: number): Buffer {
  const term = Math.max(state.term, last.term, 1)
  const marker = JSON.stringify({ id: markerId, peerURLs: [`unix://end-of-log-${markerId}:0`], name: 'end-of-log' })
  const change = (index: number, type: number, id: number | bigint, context?: Buffer): Buffer =>
    numbered(confChangeEntry, term, index, numbered(index, type, id, context))
  const records = [
    [recordType.entry, change(last.index + 1, addNode, markerId, Buffer.from(marker))],
    [recordType.entry, change(last.index + 2, removeNode, memberId)],
    [recordType.state, numbered(term, 0, last.index + 2)],
  ] as const
  let sum = crc
  return Buffer.concat(records.map(([type, data]) => framed(numbered(type, (sum = continued(sum, data)), data))))
}

const recordType = { metadata: 1, entry: 2, state: 3, crc: 4, snapshot: 5 }
const [normalEntry, confChangeEntry] = [0, 1]
const [addNode, removeNode] = [0, 1]

/** Returns false, and leaves `file` as it is, if the record is not valid. */
function addRecord(file: LogFile, bytes: Buffer): boolean {
  const record = decoded(bytes)
  if (record === undefined) return false
  const [type, crc, data] = [record.number(1), record.number(2), record.bytes(3)]
  // A file begins with the checksum of those before it.
  if (type === recordType.crc ? file.usedBytes > 0 : crc !== continued(file.crc, data)) return false
  const content = decoded(data)
  if (content === undefined || type < recordType.metadata || type > recordType.snapshot) return false
  file.crc = crc
  if (type === recordType.state) file.state = { term: content.number(1), commit: content.number(3) }
  if (type === recordType.snapshot) file.snapshots.push({ index: content.number(1), term: content.number(2) })
  if (type === recordType.entry) {
    const index = content.number(3)
    // Earlier files may have changes. An entry replaces all from its index on.
    const before = Math.min(file.lastEntry === undefined ? Infinity : file.lastChange, index - 1)
    const followsGap = index > (file.lastEntry?.index ?? Infinity) + 1
    file.lastChange = changesData(content) ? index : followsGap ? index - 1 : before
    file.lastEntry = { term: content.number(2), index }
  }
  return true
}

/**
 * False for the entries that an idle cluster writes: the empty one of a new leader, and `alarm list`. A database does
 * not store that it has applied these. False also for a change of members, which no restore keeps.
 */
function changesData(entry: ProtobufMessage): boolean {
  const data = entry.bytes(4)
  if (entry.number(1) !== normalEntry || data.length === 0) return false
  // Field 10 of a request is an AlarmRequest, whose action 0 only reads.
  const [alarm] = decoded(data)?.allBytes(10) ?? []
  return alarm === undefined || decoded(alarm)?.number(1) !== 0
}

/** etcd's rule for a write that a crash has cut off: one of its sectors is still empty. */
function isTorn(bytes: Buffer, start: number, end: number): boolean {
  for (let sector = start - (start % 512); sector < end; sector += 512)
    if (bytes.subarray(Math.max(start, sector), Math.min(end, sector + 512)).every((byte) => byte === 0)) return true
  return false
}

function decoded(bytes: Buffer): ProtobufMessage | undefined {
  try {
    return new ProtobufMessage(bytes)
  } catch (error) {
    if (error instanceof BrokenMessage) return undefined
    throw error
  }
}

/** A message whose fields are numbered from 1. */
function numbered(...values: Field[1][]): Buffer {
  return encodeProtobuf(values.map((value, index) => [index + 1, value]))
}

function continued(crc: number, data: Buffer): number {
  return crc32c.buf(data, crc) >>> 0
}

function framed(record: Buffer): Buffer {
  const padding = -record.length & 7
  const frame = Buffer.alloc(8 + record.length + padding)
  frame.writeUIntLE(record.length, 0, 6)
  if (padding > 0) frame.writeUInt8(0x80 | padding, 7)
  frame.set(record, 8)
  return frame
}
