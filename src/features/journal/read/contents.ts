import { constants, createGunzip } from 'node:zlib'

import type { KeyEvent } from '#etcd/kv/model.ts'
import type { TimeMark } from '#etcd/moment.ts'
import { BrokenSegment } from './segment.ts'

/**
 * A segment is not trusted, and gzip can make it a thousand times larger. These limits bound the memory that its
 * contents take.
 */
export const limits = {
  /** etcd advises against requests of more than 10 MiB. */
  eventBytes: 128 * 2 ** 20,
  revisionBytes: 2 ** 30,
  /** The deletion of a range is one revision, with an event for each key. */
  revisionEvents: 4_000_000,
  /** Ten times the number of `#` lines in a full segment of an idle cluster. */
  notes: 1_000_000,
}

/** Yields the lines that begin with `#`. Throws `BrokenSegment`. */
export async function* notesIn(bytes: Buffer, most = limits): AsyncGenerator<string> {
  for await (const piece of piecesOf(bytes, most)) if (typeof piece === 'string') yield piece
}

/** Yields whole revisions, also some that earlier or later runs have. Throws `BrokenSegment`. */
export async function* revisionsIn(
  bytes: Buffer,
  onNote: (note: string) => void,
  most = limits,
): AsyncGenerator<KeyEvent[]> {
  const held: KeyEvent[] = []
  let lastBytes = 0
  for await (const piece of piecesOf(bytes, most)) {
    if (typeof piece === 'string') {
      onNote(piece)
      continue
    }
    let lastBegins = 0
    for (const event of eventsIn(piece.text, piece.endsLine)) {
      if (event.modRevision !== held.at(-1)?.modRevision) [lastBegins, lastBytes] = [held.length, 0]
      lastBytes += event.key.length + event.value.length
      if (held.push(event) - lastBegins > most.revisionEvents || lastBytes > most.revisionBytes)
        throw new BrokenSegment(`its revision ${event.modRevision} is too large`)
    }
    const count = piece.endsLine ? held.length : lastBegins
    if (count > 0) yield held.splice(0, count)
  }
}

/** A note, or a part of a line of the watch that splits no event. */
type Piece = string | { text: Buffer; endsLine: boolean }

/**
 * A segment begins with the line `#journal 1 CLUSTER_ID AFTER`. Each run then adds `#lease ID TTL` for the leases that
 * it has asked for, the lines of `etcdctl watch -w json`, and `#mark MILLISECONDS REVISION`. A line of the watch has
 * whole revisions, and can be longer than any buffer.
 */
async function* piecesOf(bytes: Buffer, most: typeof limits): AsyncGenerator<Piece> {
  // A copy that was cut off is good up to its last mark.
  const text = createGunzip({ chunkSize: 256 * 1024, finishFlush: constants.Z_SYNC_FLUSH }).end(bytes)
  let [held, heldBytes, notes, isFirst]: [Buffer[], number, number, boolean] = [[], 0, 0, true]
  const withHeld = (end: Buffer): Buffer => {
    const whole = heldBytes === 0 ? end : Buffer.concat([...held, end])
    ;[held, heldBytes] = [[], 0]
    return whole
  }
  try {
    for await (const chunk of text as AsyncIterable<Buffer>) {
      if (isFirst && !chunk.subarray(0, header.length).equals(header))
        throw new BrokenSegment('it is no segment of a journal, or one of a newer etcd-deploy')
      isFirst = false
      let begin = 0
      for (let end = chunk.indexOf(10); end !== -1; begin = end + 1, end = chunk.indexOf(10, begin)) {
        if (end === begin && heldBytes === 0) continue
        const line = withHeld(chunk.subarray(begin, end))
        if (line[0] !== header[0]) yield { text: line, endsLine: true }
        else if (++notes > most.notes) throw new BrokenSegment('it has too many times and leases')
        else yield line.toString('latin1', 0, 80)
      }
      const cut = chunk.lastIndexOf(opening)
      if (cut >= begin) yield { text: withHeld(chunk.subarray(begin, cut)), endsLine: false }
      const rest = chunk.subarray(Math.max(begin, cut))
      held.push(rest)
      heldBytes += rest.length
      if (heldBytes > most.eventBytes) throw new BrokenSegment('one of its events is too large')
    }
  } catch (error) {
    throw error instanceof BrokenSegment ? error : new BrokenSegment(`gzip: ${(error as Error).message}`)
  }
}

const header = Buffer.from('#journal 1 ')

export function startIn(note: string): number | undefined {
  const after = /^#journal 1 [0-9a-f]{1,16} (\d{1,15})$/.exec(note)?.[1]
  return after === undefined ? undefined : Number(after)
}

export function markIn(note: string): TimeMark | undefined {
  const [, time, revision] = /^#mark (\d{1,14}) (\d{1,15})$/.exec(note) ?? []
  return time === undefined ? undefined : { timeMs: Number(time), revision: Number(revision) }
}

export function leaseIn(note: string): [id: bigint, ttlS: number] | undefined {
  const [, id, ttl] = /^#lease ([0-9a-f]{16}) (\d{1,10})$/.exec(note) ?? []
  return id === undefined ? undefined : [BigInt.asIntN(64, BigInt(`0x${id}`)), Number(ttl)]
}

/** Keys and values are in base64, so they have no braces. */
export function eventsIn(line: Buffer, endsLine = true): KeyEvent[] {
  const events: KeyEvent[] = []
  // A watch that was ended in the middle of a line must not leave half a transaction.
  if (endsLine && line.lastIndexOf(opening) > line.lastIndexOf(']'))
    throw new BrokenSegment('one of its revisions is incomplete')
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
function eventOf(json: string): KeyEvent {
  const printed = flatObjectIn(json)
  const bytes = (field: string): Buffer => {
    const { [field]: value = '' } = printed
    if (typeof value === 'string') return Buffer.from(value, 'base64')
    throw unreadable()
  }
  const count = (field: string): number => {
    const { [field]: value = 0 } = printed
    if (typeof value === 'number' && Number.isSafeInteger(value) && value >= 0) return value
    throw unreadable()
  }
  // IDs exceed 2^53, so the parsed number has lost digits.
  const digits = printed['lease'] === undefined ? '0' : /"lease":(-?\d{1,19})[,}]/.exec(json)?.[1]
  if (digits === undefined || BigInt(digits) !== BigInt.asIntN(64, BigInt(digits))) throw unreadable()
  const version = count('version')
  return {
    type: version === 0 ? 'delete' : 'put',
    key: bytes('key'),
    value: bytes('value'),
    createRevision: count('create_revision'),
    modRevision: count('mod_revision'),
    version,
    lease: version === 0 ? 0n : BigInt(digits),
  }
}

/** Nested values, or very many, would take far more memory than their text. */
function flatObjectIn(json: string): Record<string, unknown> {
  if (json.includes('[') || json.includes('{', 1) || json.split(',', 17).length > 16) throw unreadable()
  try {
    return JSON.parse(json) as Record<string, unknown>
  } catch {
    throw unreadable()
  }
}

function unreadable(): BrokenSegment {
  return new BrokenSegment('one of its events cannot be read')
}
