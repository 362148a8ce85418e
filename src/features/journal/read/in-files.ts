import { closeSync, constants, openSync, readSync, statSync } from 'node:fs'
import { readFile, stat } from 'node:fs/promises'
import { basename } from 'node:path'

import { markIn, notesIn, startIn } from './contents.ts'
import { Journal } from './journal.ts'
import { BrokenSegment, mostSegmentBytes, segmentOf, verified, type Segment } from './segment.ts'

/**
 * Opens the journal of a cluster (the changes that its hosts save between backups) from local copies of its files, the
 * segments, as the inventory's `backup.copyWith` makes them. `onBroken` is called for a damaged copy of a segment that
 * was still growing, and for the first segment that is only there in another form, such as unpacked or encrypted.
 */
export async function journalInFiles(
  files: readonly string[],
  clusterId: string,
  onBroken: (file: string, cause: string) => void,
): Promise<Journal> {
  const segments: Segment[] = []
  const ofCluster = files.filter((file) => basename(file).includes(`${clusterId}-`))
  const usable = ofCluster.filter((file) => file.endsWith('.journal.gz'))
  const usableNames = new Set(usable.map((file) => basename(file)))
  const changed = ofCluster.find((file) => {
    const stem = /^.*\.journal/.exec(basename(file))?.[0]
    return stem !== undefined && !usableNames.has(`${stem}.gz`)
  })
  // Browsers and some clients of object stores unpack .gz files while they download them.
  if (changed !== undefined)
    onBroken(changed, 'it was unpacked, renamed or is still encrypted; a segment must end with .journal.gz')
  // The largest first, so that the earlier copies of a growing segment need not be unpacked.
  const sized = usable.map((file) => ({ file, sizeBytes: sizeOf(file) })).toSorted((a, b) => b.sizeBytes - a.sizeBytes)
  const intactByStart = new Map<string, string>()
  for (const { file, sizeBytes } of sized) {
    // The name of a finished segment describes it completely, so only a growing one must be read.
    const finished = segmentOf(file, sizeBytes)
    if (finished !== undefined) {
      segments.push(finished)
      continue
    }
    const start = sampleAt(file, 0)
    const longer = intactByStart.get(start)
    if (longer !== undefined && isStartOf(longer, file, sizeBytes)) continue
    const { segment, cause } = await readGrowingSegment(file, sizeBytes)
    if (segment !== undefined) segments.push(segment)
    if (cause !== undefined) onBroken(file, cause)
    else if (segment !== undefined) intactByStart.set(start, file)
  }
  const ownSegments = segments.filter((segment) => segment.clusterId === clusterId)
  return new Journal(ownSegments, {
    bytes: ({ file }) => readSegmentFile(file),
    async notes(_, chosen, parse) {
      const parsed = []
      for (const segment of chosen)
        for (const note of (await scan(segment.file)).notes) parsed.push(parse(note, segment))
      return parsed.filter((each) => each !== undefined)
    },
  })
}

/** Describes the copy of a segment that is still growing. Its name has no revisions, so they are read from the file. */
async function readGrowingSegment(file: string, sizeBytes: number): Promise<{ segment?: Segment; cause?: string }> {
  // A host copies its growing segment to the names `open-a` and `open-b` in turn.
  const [, clusterId, node] = /[-/]([0-9a-f]{1,16})-open-[ab]-([\w.-]{1,255})\.journal\.gz$/.exec(file) ?? []
  if (clusterId === undefined || node === undefined) return { cause: 'its name is not that of a segment' }
  const { notes, cause } = await scan(file)
  const after = startIn(notes[0] ?? '')
  const marks = notes.flatMap((note) => markIn(note) ?? [])
  const first = marks[0]
  const last = marks.at(-1)
  if (after === undefined || first === undefined || last === undefined || after > last.revision)
    return { cause: cause ?? 'it has no complete run' }
  const times = { fromMs: first.timeMs, toMs: last.timeMs }
  return {
    segment: { file, node, clusterId, after, last: last.revision, ...times, sizeBytes },
    ...(cause && { cause }),
  }
}

/**
 * Whether `file` is an earlier copy of the segment in `longer`. A segment grows only at its end, and each run ends with
 * its time in milliseconds and a checksum. So it is enough to find the last bytes at the same place.
 */
function isStartOf(longer: string, file: string, sizeBytes: number): boolean {
  const offset = sizeBytes - sampleBytes
  const end = offset < 0 ? '' : sampleAt(file, offset)
  return end !== '' && end === sampleAt(longer, offset)
}

/** More than the first line of a segment or the end of a run takes. */
const sampleBytes = 128

/** Empty if the file cannot be read, which its scan then reports. */
function sampleAt(file: string, position: number): string {
  try {
    // Opening a pipe would wait for a writer.
    const descriptor = openSync(file, constants.O_RDONLY | constants.O_NONBLOCK)
    try {
      const sample = Buffer.alloc(sampleBytes)
      return sample.toString('latin1', 0, readSync(descriptor, sample, { position }))
    } finally {
      closeSync(descriptor)
    }
  } catch {
    return ''
  }
}

function sizeOf(file: string): number {
  try {
    return statSync(file).size
  } catch {
    return 0
  }
}

/**
 * Reads the notes of a file (its lines with `#`) up to the first damage. Each run of the host's timer appends its
 * changes and then a time mark, and gzip verifies these changes before the mark is read.
 */
async function scan(file: string): Promise<{ notes: string[]; cause?: string }> {
  const notes: string[] = []
  try {
    for await (const note of notesIn(await readSegmentFile(file))) notes.push(note)
    return { notes }
  } catch (error) {
    if (!(error instanceof BrokenSegment)) throw error
    return { notes, cause: error.message }
  }
}

async function readSegmentFile(file: string): Promise<Buffer> {
  const facts = await stat(file).catch(unreadable)
  // Reading a pipe, or a link to a device, would never end.
  if (!facts.isFile()) throw new BrokenSegment('it is no regular file')
  if (facts.size > mostSegmentBytes) throw new BrokenSegment('it is too large')
  return verified(file, await readFile(file).catch(unreadable))
}

function unreadable(error: Error): never {
  throw new BrokenSegment(error.message)
}
