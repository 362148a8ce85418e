import { constants, createGunzip } from 'node:zlib'

import type { KeyEvent } from '../../../etcd/kv/model.ts'
import type { TimeMark } from '../../../etcd/moment.ts'
import { BrokenSegment } from './segment.ts'

/**
 * The lines of a segment. It begins with `#journal 1 CLUSTER_ID AFTER`. Each run then adds `#lease ID TTL` for the leases that it has met, the
 * lines of `etcdctl watch -w json`, and `#mark MILLISECONDS REVISION`. A line of the watch has whole revisions, also some that earlier or later
 * runs have. Throws `BrokenSegment`.
 */
export async function* linesOf(bytes: Buffer): AsyncGenerator<Buffer> {
  // A copy that was cut off is good up to its last mark.
  const text = createGunzip({ chunkSize: 256 * 1024, finishFlush: constants.Z_SYNC_FLUSH }).end(bytes)
  let pieces: Buffer[] = []
  let isFirst = true
  try {
    for await (const chunk of text as AsyncIterable<Buffer>) {
      if (isFirst && !chunk.subarray(0, header.length).equals(header))
        throw new BrokenSegment('it is no segment of a journal, or one of a newer etcd-deploy')
      isFirst = false
      let begin = 0
      for (let end = chunk.indexOf(10); end !== -1; begin = end + 1, end = chunk.indexOf(10, begin)) {
        yield Buffer.concat([...pieces, chunk.subarray(begin, end)])
        pieces = []
      }
      pieces.push(chunk.subarray(begin))
    }
  } catch (error) {
    throw error instanceof BrokenSegment ? error : new BrokenSegment(`gzip: ${(error as Error).message}`)
  }
}

const header = Buffer.from('#journal 1 ')

export function startIn(line: Buffer): number | undefined {
  const after = /^#journal 1 [0-9a-f]+ (\d+)$/.exec(startOf(line))?.[1]
  return after === undefined ? undefined : Number(after)
}

export function markIn(line: Buffer | string): TimeMark | undefined {
  const [, time, revision] = /^#mark (\d{1,14}) (\d{1,15})$/.exec(startOf(line)) ?? []
  return time === undefined ? undefined : { timeMs: Number(time), revision: Number(revision) }
}

export function leaseIn(line: Buffer): { id: bigint; ttlS: number } | undefined {
  const [, id, ttl] = /^#lease ([0-9a-f]{16}) (\d{1,10})$/.exec(startOf(line)) ?? []
  return id === undefined ? undefined : { id: BigInt(`0x${id}`), ttlS: Number(ttl) }
}

function startOf(line: Buffer | string): string {
  return typeof line === 'string' ? line : line.toString('latin1', 0, 80)
}

/** Takes the events out of a line one by one, because a line can be longer than any string. Keys and values are in base64. */
export function eventsIn(line: Buffer): KeyEvent[] {
  const events: KeyEvent[] = []
  // A watch that was ended in the middle of a line must not leave half a transaction.
  if (line.lastIndexOf(opening) > line.lastIndexOf(']')) throw new BrokenSegment('one of its revisions is incomplete')
  for (let at = line.indexOf(opening); at !== -1; at = line.indexOf(opening, at)) {
    const begin = at + opening.length - 1
    at = line.indexOf(closing, begin) + 1
    if (at === 0) throw new BrokenSegment('one of its events is incomplete')
    events.push(eventOf(line.toString('latin1', begin, at)))
  }
  return events
}

const opening = Buffer.from('"kv":{')
const closing = '}'.charCodeAt(0)

/** etcdctl leaves out the fields that are zero or empty. */
interface Printed {
  key?: string
  value?: string
  create_revision?: number
  mod_revision?: number
  version?: number
  lease?: number
}

function eventOf(json: string): KeyEvent {
  try {
    const { key = '', value = '', version = 0, lease, ...printed } = JSON.parse(json) as Printed
    return {
      type: version === 0 ? 'delete' : 'put',
      key: Buffer.from(key, 'base64'),
      value: Buffer.from(value, 'base64'),
      createRevision: printed.create_revision ?? 0,
      modRevision: printed.mod_revision ?? 0,
      version,
      // IDs exceed 2^53, so the parsed number has lost digits.
      lease: lease === undefined ? 0n : BigInt(/"lease":(-?\d+)/.exec(json)?.[1] ?? 'none'),
    }
  } catch {
    throw new BrokenSegment('one of its events cannot be read')
  }
}
