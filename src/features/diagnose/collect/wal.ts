import { plainWord } from '#base/plain-word.ts'
import { shellFile } from '#base/shell-file.ts'
import { BrokenMessage, Message } from '#etcd/kv/protobuf.ts'
import { ranked, sum } from '../numbers.ts'
import { walSchema, type Metrics, type Wal, type Writer } from '../recording.ts'
import { prefixOf, withoutNames } from './prefix.ts'
import { readBytes, type Source } from './source.ts'

const mostBytes = 4 * 2 ** 20

/** Only the WAL has the name of the client for each write. Reading it asks nothing of etcd, and needs no quorum. */
export async function readWal(source: Source, before: Metrics, after: Metrics): Promise<Wal> {
  const chunks: Buffer[] = []
  const args = [source.unit, source.node.found?.pid ?? '', String(mostBytes)]
  await readBytes(source, 'read the WAL', { text, args }, (chunk) => void chunks.push(Buffer.from(chunk)))
  const [from, to] = [before.figures.committed, after.figures.committed]
  return writesIn(Buffer.concat(chunks).subarray(0, mostBytes), {
    from,
    to,
    seconds: (after.atMs - before.atMs) / 1000,
  })
}

const text = shellFile(import.meta.url, './wal.sh')

/** The entries after the index `from` up to `to` are those of the sample. In a flood, later ones stand for them. */
export function writesIn(bytes: Buffer, { from, to, seconds }: Record<'from' | 'to' | 'seconds', number>): Wal {
  const entries = entriesIn(bytes)
  const now = entries.filter(({ index }) => index > from).slice(0, Math.max(0, to - from))
  const revoked = new Set(entries.map((entry) => entry.revoked))
  const open = entries.filter(({ granted }) => granted !== 0n && !revoked.has(granted))
  const leases = [...Map.groupBy(open, ({ term, ttlS }) => `${term} ${ttlS}`).values()].map((group) => ({
    term: group[0]?.term,
    ttlS: group[0]?.ttlS,
    count: group.length,
  }))
  return walSchema.parse({
    share: now.length === 0 ? 1 : now.length / (to - from),
    seconds,
    now: writersOf(now),
    earlier: writersOf(entries.filter(({ index }) => index <= from)),
    leases: ranked(leases, ({ count }) => count).slice(0, 100),
  })
}

interface Entry extends Pick<Writer, 'prefix' | 'bytes' | 'leased' | 'deletes'> {
  index: number
  term: number
  client: string
  keys: string[]
  isLogin: boolean
  granted: bigint
  ttlS: number
  revoked: bigint
}

/**
 * A record follows 8 bytes with its length and its padding. The bytes begin anywhere, perhaps in a value that looks
 * like a record, so only the last unbroken chain of records counts.
 */
function entriesIn(bytes: Buffer): Entry[] {
  const entries = new Map<number, Entry>()
  for (let at = 0, chainEnd = 0; at + 16 <= bytes.length; at += 8) {
    const length = bytes.readUInt32LE(at)
    const padding = -length & 7
    const isFrame = length > 0 && bytes.readUInt32LE(at + 4) === (padding && (0x80 + padding) * 2 ** 24)
    if (!isFrame || bytes[at + 8] !== 0x08 || bytes[at + 10] !== 0x10) continue
    if (at + 8 + length > bytes.length) {
      if (at === chainEnd) break
      continue
    }
    if (at !== chainEnd) entries.clear()
    const entry = entryIn(bytes.subarray(at + 8, at + 8 + length))
    if (entry !== undefined) entries.set(entry.index, entry)
    at += length + padding
    chainEnd = at + 8
  }
  return [...entries.values()]
}

/** The numbers are those of walpb.Record, raftpb.Entry and InternalRaftRequest. */
function entryIn(bytes: Buffer): Entry | undefined {
  try {
    const record = new Message(bytes)
    if (record.number(1) !== 2) return undefined
    const entry = record.message(3)
    if (entry.number(1) !== 0) return undefined
    const request = entry.message(4)
    const steps = stepsIn(request.message(6), 0)
    const puts = [...request.each(4, same), ...steps.flatMap((step) => step.each(2, same))]
    const deletes = [...request.each(5, same), ...steps.flatMap((step) => step.each(3, same))]
    const [login, grant] = [request.message(1012).bytes(1), request.message(8)]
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

const same = (message: Message): Message => message

/** The WAL does not tell which branch of a transaction has run, so both count. */
function stepsIn(transaction: Message, depth: number): Message[] {
  const steps = [...transaction.each(2, same), ...transaction.each(3, same)]
  return depth > 3
    ? steps
    : steps.flatMap((step) => [step, ...step.each(4, (inner) => stepsIn(inner, depth + 1)).flat()])
}

function writersOf(entries: readonly Entry[]): Writer[] {
  const shown = withoutNames(entries.map(({ prefix, bytes }) => ({ prefix, weight: bytes })))
  const groups = Map.groupBy(entries, ({ client, prefix }) => `${shown(prefix)} ${client}`)
  const writers = [...groups.values()].map((group): Writer => {
    const keys = group.flatMap((entry) => entry.keys)
    return {
      client: plainWord(group[0]?.client ?? '') || undefined,
      prefix: shown(group[0]?.prefix ?? ''),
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
