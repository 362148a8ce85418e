import { plainWord } from '#base/plain-word.ts'
import { shellFile } from '#base/shell-file.ts'
import { BrokenMessage, ProtobufMessage } from '#etcd/kv/protobuf.ts'
import { ranked, sum } from '../numbers.ts'
import { walSchema, type Metrics, type Wal, type RecordedWriter } from '../recording.ts'
import { prefixOf, withoutNames } from './prefix.ts'
import { readBytes, type RecordingSource } from './source.ts'

/** How much of the end of the WAL is read. */
const maxBytes = 4 * 2 ** 20

/**
 * Finds out from a member's write-ahead log (WAL) which clients have written which keys during the sample, the time
 * between two readings of its metrics. Only the WAL has the client's name for each write. Reading it sends no request
 * to etcd, and needs no quorum.
 */
export async function readWal(source: RecordingSource, before: Metrics, after: Metrics): Promise<Wal> {
  const chunks: Buffer[] = []
  // `node.found` has the process of a member that another tool has set up.
  const args = [source.unit, source.node.found?.pid ?? '', String(maxBytes)]
  await readBytes(source, 'read the WAL', { text: walScript, args }, (chunk) => void chunks.push(Buffer.from(chunk)))
  const from = before.figures.committed
  const to = after.figures.committed
  return writesIn(Buffer.concat(chunks).subarray(0, maxBytes), {
    from,
    to,
    seconds: (after.atMs - before.atMs) / 1000,
  })
}

const walScript = shellFile(import.meta.url, './wal.sh')

/**
 * Sums up the writes in `bytes`, the end of a WAL. The sample has the raft entries after the index `from` up to `to`.
 * In a flood of writes, `bytes` may begin later than `from`, and later entries are used instead.
 */
export function writesIn(bytes: Buffer, { from, to, seconds }: Record<'from' | 'to' | 'seconds', number>): Wal {
  const entries = entriesIn(bytes)
  const sampled = entries.filter(({ index }) => index > from).slice(0, Math.max(0, to - from))
  const revoked = new Set(entries.map((entry) => entry.revoked))
  const openGrants = entries.filter(({ granted }) => granted !== 0n && !revoked.has(granted))
  const leases = [...Map.groupBy(openGrants, ({ term, ttlS }) => `${term} ${ttlS}`).values()].map((group) => ({
    term: group[0]?.term,
    ttlS: group[0]?.ttlS,
    count: group.length,
  }))
  return walSchema.parse({
    share: sampled.length === 0 ? 1 : sampled.length / (to - from),
    seconds,
    now: writersOf(sampled),
    earlier: writersOf(entries.filter(({ index }) => index <= from)),
    leases: ranked(leases, ({ count }) => count).slice(0, 100),
  })
}

/** A raft entry. `prefix` is that of its first key, `leased` counts its puts with a lease, and `keys` are those put. */
interface Entry extends Pick<RecordedWriter, 'prefix' | 'bytes' | 'leased' | 'deletes'> {
  index: number
  term: number
  client: string
  keys: string[]
  isLogin: boolean
  /** The ID of the lease that the entry grants, or 0. `revoked` is the same for a revocation. */
  granted: bigint
  ttlS: number
  revoked: bigint
}

/**
 * Parses WAL records. Each follows 8 bytes with its length and its padding. `bytes` may begin anywhere, even in a value
 * that looks like a record, so only the last unbroken chain of records counts.
 */
function entriesIn(bytes: Buffer): Entry[] {
  const entries = new Map<number, Entry>()
  for (let offset = 0, chainEnd = 0; offset + 16 <= bytes.length; offset += 8) {
    const length = bytes.readUInt32LE(offset)
    // Records are padded to 8 bytes. If there is padding, the top byte of the length field is 0x80 plus its size.
    const padding = -length & 7
    const isFrame = length > 0 && bytes.readUInt32LE(offset + 4) === (padding && (0x80 + padding) * 2 ** 24)
    // A record begins with the protobuf tags of its type (0x08) and, after one byte, of its checksum (0x10).
    if (!isFrame || bytes[offset + 8] !== 0x08 || bytes[offset + 10] !== 0x10) continue
    // A record that is cut off ends the chain if it continues it. Anywhere else, it only looked like a record.
    if (offset + 8 + length > bytes.length) {
      if (offset === chainEnd) break
      continue
    }
    if (offset !== chainEnd) entries.clear()
    const entry = entryIn(bytes.subarray(offset + 8, offset + 8 + length))
    if (entry !== undefined) entries.set(entry.index, entry)
    offset += length + padding
    chainEnd = offset + 8
  }
  return [...entries.values()]
}

/** Parses a walpb.Record with a raftpb.Entry and its InternalRaftRequest. Numbers are those of the protobuf fields. */
function entryIn(bytes: Buffer): Entry | undefined {
  try {
    const record = new ProtobufMessage(bytes)
    // Record: 1 type (2 means a raft entry), 3 data. Entry: 1 type (0 means a normal one), 2 term, 3 index, 4 data.
    if (record.number(1) !== 2) return undefined
    const entry = record.message(3)
    if (entry.number(1) !== 0) return undefined
    // Request: 4 put, 5 delete, 6 transaction, 8 lease grant, 9 lease revocation, 100 header, 1012 login. A step of a
    // transaction: 2 put, 3 delete, 4 nested transaction.
    const request = entry.message(4)
    const steps = stepsIn(request.message(6), 0)
    const puts = [...request.each(4, identity), ...steps.flatMap((step) => step.each(2, identity))]
    const deletes = [...request.each(5, identity), ...steps.flatMap((step) => step.each(3, identity))]
    const login = request.message(1012).bytes(1)
    const grant = request.message(8)
    return {
      index: entry.number(3),
      term: entry.number(2),
      client: (login.length > 0 ? login : request.message(100).bytes(2)).toString('utf8', 0, 100),
      prefix: prefixOf((puts[0] ?? deletes[0])?.bytes(1).toString('latin1', 0, 200) ?? ''),
      bytes: entry.bytes(4).length,
      keys: puts.map((put) => put.bytes(1).toString('latin1')),
      leased: puts.filter((put) => put.number(3) !== 0).length,
      deletes: deletes.length,
      isLogin: login.length > 0,
      granted: grant.bigint(2),
      ttlS: Math.max(0, grant.number(1)),
      revoked: request.message(9).bigint(1),
    }
  } catch (error) {
    if (error instanceof BrokenMessage) return undefined
    throw error
  }
}

const identity = (message: ProtobufMessage): ProtobufMessage => message

/** Lists the steps of a transaction. The WAL does not tell which branch has run (field 2 or 3), so both count. */
function stepsIn(transaction: ProtobufMessage, depth: number): ProtobufMessage[] {
  const steps = [...transaction.each(2, identity), ...transaction.each(3, identity)]
  return depth > 3
    ? steps
    : steps.flatMap((step) => [step, ...step.each(4, (inner) => stepsIn(inner, depth + 1)).flat()])
}

function writersOf(entries: readonly Entry[]): RecordedWriter[] {
  // Prefixes that may contain private names, such as those of customers, are shortened.
  const shownPrefix = withoutNames(entries.map(({ prefix, bytes }) => ({ prefix, weight: bytes })))
  const groups = Map.groupBy(entries, ({ client, prefix }) => `${shownPrefix(prefix)} ${client}`)
  const writers = [...groups.values()].map((group): RecordedWriter => {
    const keys = group.flatMap((entry) => entry.keys)
    return {
      client: plainWord(group[0]?.client ?? '') || undefined,
      prefix: shownPrefix(group[0]?.prefix ?? ''),
      requests: group.length,
      bytes: sum(group, ({ bytes }) => bytes),
      puts: keys.length,
      distinctKeys: new Set(keys).size,
      leased: sum(group, ({ leased }) => leased),
      deletes: sum(group, ({ deletes }) => deletes),
      logins: group.filter(({ isLogin }) => isLogin).length,
    }
  })
  return ranked(writers, ({ bytes }) => bytes).slice(0, 100)
}
