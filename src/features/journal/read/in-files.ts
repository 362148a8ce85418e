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
  for (const file of usable) {
    const sizeBytes = (await stat(file).catch(() => undefined))?.size ?? 0
    // The name of a finished segment describes it completely, so only a growing one must be read.
    const segment = segmentOf(file, sizeBytes) ?? (await growingSegmentOf(file, sizeBytes, onBroken))
    if (segment?.clusterId === clusterId) segments.push(segment)
  }
  return new Journal(segments, {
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
async function growingSegmentOf(
  file: string,
  sizeBytes: number,
  onBroken: (file: string, cause: string) => void,
): Promise<Segment | undefined> {
  // A host copies its growing segment to the names `open-a` and `open-b` in turn.
  const [, clusterId, node] = /[-/]([0-9a-f]{1,16})-open-[ab]-([\w.-]{1,255})\.journal\.gz$/.exec(file) ?? []
  if (clusterId === undefined || node === undefined) return undefined
  const { notes, cause } = await scan(file)
  const after = startIn(notes[0] ?? '')
  const marks = notes.flatMap((note) => markIn(note) ?? [])
  const first = marks[0]
  const last = marks.at(-1)
  if (cause !== undefined || last === undefined) onBroken(file, cause ?? 'it has no complete run')
  if (after === undefined || first === undefined || last === undefined || after > last.revision) return undefined
  return { file, node, clusterId, after, last: last.revision, fromMs: first.timeMs, toMs: last.timeMs, sizeBytes }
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
