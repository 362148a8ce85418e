import { constants, createGunzip } from 'node:zlib'

import type { KeyEvent } from '#etcd/kv/model.ts'
import type { TimeMark } from '#etcd/moment.ts'
import { BrokenSegment } from './segment.ts'

/** The byte of `\n`. */
const newline = 10

/**
 * The journal is a log of etcd's changes that the hosts save. A segment is one gzipped file of it, with the events of a
 * watch, and with notes, which are lines that begin with `#` (see `piecesOf`). It is not trusted, and can unpack to a
 * thousand times its size, so these limits bound the memory for reading it.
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

/** Yields the notes of a segment. Throws `BrokenSegment`. */
export async function* notesIn(bytes: Buffer, max = limits): AsyncGenerator<string> {
  for await (const piece of piecesOf(bytes, max)) if (typeof piece === 'string') yield piece
}

/**
 * Yields the events of complete revisions. Each run of the host's timer appends to the segment, and two runs may have
 * saved the same revision. Throws `BrokenSegment`.
 */
export async function* revisionsIn(
  bytes: Buffer,
  onNote: (note: string) => void,
  max = limits,
): AsyncGenerator<KeyEvent[]> {
  // The events that are not yielded yet. Their last revision may continue in the next piece.
  const pendingEvents: KeyEvent[] = []
  let lastRevisionBytes = 0
  for await (const piece of piecesOf(bytes, max)) {
    if (typeof piece === 'string') {
      onNote(piece)
      continue
    }
    let lastRevisionStart = 0
    for (const event of eventsIn(piece.text, piece.endsLine)) {
      if (event.modRevision !== pendingEvents.at(-1)?.modRevision)
        [lastRevisionStart, lastRevisionBytes] = [pendingEvents.length, 0]
      lastRevisionBytes += event.key.length + event.value.length
      if (pendingEvents.push(event) - lastRevisionStart > max.revisionEvents || lastRevisionBytes > max.revisionBytes)
        throw new BrokenSegment(`its revision ${event.modRevision} is too large`)
    }
    const completeCount = piece.endsLine ? pendingEvents.length : lastRevisionStart
    if (completeCount > 0) yield pendingEvents.splice(0, completeCount)
  }
}

/** A note, or a part of a line of the watch that splits no event. */
type Piece = string | { text: Buffer; endsLine: boolean }

/**
 * A segment begins with the line `#journal 1 CLUSTER_ID AFTER`. Each run then adds `#lease ID TTL` for the leases that
 * it has asked for, the lines of `etcdctl watch -w json`, and `#mark MILLISECONDS REVISION`. A line of the watch has
 * whole revisions, and can be longer than any buffer.
 */
async function* piecesOf(bytes: Buffer, max: typeof limits): AsyncGenerator<Piece> {
  // Accept a truncated copy, which is valid up to its last mark.
  const unpacked = createGunzip({ chunkSize: 256 * 1024, finishFlush: constants.Z_SYNC_FLUSH }).end(bytes)
  // The start of the current line or event, from earlier chunks.
  let held: Buffer[] = []
  let heldBytes: number = 0
  let noteCount: number = 0
  let isFirst: boolean = true
  const withHeld = (end: Buffer): Buffer => {
    const joined = heldBytes === 0 ? end : Buffer.concat([...held, end])
    ;[held, heldBytes] = [[], 0]
    return joined
  }
  try {
    for await (const chunk of unpacked as AsyncIterable<Buffer>) {
      if (isFirst && !chunk.subarray(0, header.length).equals(header))
        throw new BrokenSegment('it is no segment of a journal, or one of a newer etcd-deploy')
      isFirst = false
      let begin = 0
      for (let end = chunk.indexOf(newline); end !== -1; begin = end + 1, end = chunk.indexOf(newline, begin)) {
        if (end === begin && heldBytes === 0) continue
        const line = withHeld(chunk.subarray(begin, end))
        // A note begins with `#`, like the header.
        if (line[0] !== header[0]) yield { text: line, endsLine: true }
        else if (++noteCount > max.notes) throw new BrokenSegment('it has too many times and leases')
        else yield line.toString('latin1', 0, 80)
      }
      // The line continues in the next chunk. Yield it up to the start of its last event, which may be incomplete.
      const splitAt = chunk.lastIndexOf(eventOpening)
      if (splitAt >= begin) yield { text: withHeld(chunk.subarray(begin, splitAt)), endsLine: false }
      const rest = chunk.subarray(Math.max(begin, splitAt))
      held.push(rest)
      heldBytes += rest.length
      if (heldBytes > max.eventBytes) throw new BrokenSegment('one of its events is too large')
    }
  } catch (error) {
    throw error instanceof BrokenSegment ? error : new BrokenSegment(`gzip: ${(error as Error).message}`)
  }
}

const header = Buffer.from('#journal 1 ')

/** Reads from the first line of a segment the revision after which it begins. */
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

/** Finds the events by their braces. That is safe, because keys and values are in base64. */
export function eventsIn(line: Buffer, endsLine = true): KeyEvent[] {
  const events: KeyEvent[] = []
  // Reject a line that the end of the watch has truncated, because it may have half a transaction.
  if (endsLine && line.lastIndexOf(eventOpening) > line.lastIndexOf(']'))
    throw new BrokenSegment('one of its revisions is incomplete')
  for (let offset = line.indexOf(eventOpening); offset !== -1; offset = line.indexOf(eventOpening, offset)) {
    const begin = offset + eventOpening.length - 1
    offset = line.indexOf(closing, begin) + 1
    if (offset === 0) throw new BrokenSegment('one of its events is incomplete')
    events.push(eventOf(line.toString('latin1', begin, offset)))
  }
  return events
}

const eventOpening = Buffer.from('"kv":{')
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
  // Read the lease ID from the text: IDs exceed 2^53, so `JSON.parse` has lost digits.
  const digits = printed['lease'] === undefined ? '0' : /"lease":(-?\d{1,19})[,}]/.exec(json)?.[1]
  if (digits === undefined || BigInt(digits) !== BigInt.asIntN(64, BigInt(digits))) throw unreadable()
  const version = count('version')
  return {
    // etcd gives a deleted key the version 0.
    type: version === 0 ? 'delete' : 'put',
    key: bytes('key'),
    value: bytes('value'),
    createRevision: count('create_revision'),
    modRevision: count('mod_revision'),
    version,
    lease: version === 0 ? 0n : BigInt(digits),
  }
}

/** Parses only small, flat objects. Nested values, or very many, would take far more memory than their text. */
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
