import { readFile, stat } from 'node:fs/promises'

import { markIn, notesIn, startIn } from './contents.ts'
import { Journal } from './journal.ts'
import { BrokenSegment, mostSegmentBytes, segmentOf, verified, type Segment } from './segment.ts'

/**
 * The journal of a cluster among local files, which `copyWith` has made. `onBroken` gets the open and the unpacked
 * segments that cannot be used.
 */
export async function journalInFiles(
  files: readonly string[],
  clusterId: string,
  onBroken: (file: string, cause: string) => void,
): Promise<Journal> {
  const segments: Segment[] = []
  // Browsers and some clients of object stores unpack .gz files while they download them.
  const unpacked = files.find(
    (file) => file.endsWith('.journal') && file.includes(`${clusterId}-`) && !files.includes(`${file}.gz`),
  )
  if (unpacked !== undefined)
    onBroken(unpacked, 'it was unpacked; fetch the segments again as they are, with the ending .gz')
  for (const file of files.filter((each) => each.endsWith('.journal.gz') && each.includes(`${clusterId}-`))) {
    const sizeBytes = (await stat(file).catch(() => undefined))?.size ?? 0
    const segment = segmentOf(file, sizeBytes) ?? (await openSegment(file, sizeBytes, onBroken))
    if (segment?.clusterId === clusterId) segments.push(segment)
  }
  return new Journal(segments, {
    bytes: ({ file }) => bytesOf(file),
    async notes(_, chosen, parse) {
      const found = []
      for (const segment of chosen)
        for (const note of (await scan(segment.file)).notes) found.push(parse(note, segment))
      return found.filter((each) => each !== undefined)
    },
  })
}

/** Describes the copy of a segment that is still growing. Its name has no revisions, so they are read from the file. */
async function openSegment(
  file: string,
  sizeBytes: number,
  onBroken: (file: string, cause: string) => void,
): Promise<Segment | undefined> {
  const [, clusterId, node] = /[-/]([0-9a-f]{1,16})-open-[ab]-([\w.-]{1,255})\.journal\.gz$/.exec(file) ?? []
  if (clusterId === undefined || node === undefined) return undefined
  const { notes, cause } = await scan(file)
  const [after, marks] = [startIn(notes[0] ?? ''), notes.flatMap((note) => markIn(note) ?? [])]
  const [first, last] = [marks[0], marks.at(-1)]
  if (cause !== undefined || last === undefined) onBroken(file, cause ?? 'it has no complete run')
  if (after === undefined || first === undefined || last === undefined || after > last.revision) return undefined
  return { file, node, clusterId, after, last: last.revision, fromMs: first.timeMs, toMs: last.timeMs, sizeBytes }
}

/** gzip has verified the changes of a run before its mark appears. */
async function scan(file: string): Promise<{ notes: string[]; cause?: string }> {
  const notes: string[] = []
  try {
    for await (const note of notesIn(await bytesOf(file))) notes.push(note)
    return { notes }
  } catch (error) {
    if (!(error instanceof BrokenSegment)) throw error
    return { notes, cause: error.message }
  }
}

async function bytesOf(file: string): Promise<Buffer> {
  const facts = await stat(file).catch(unreadable)
  // A pipe or a link to a device would never end.
  if (!facts.isFile()) throw new BrokenSegment('it is no regular file')
  if (facts.size > mostSegmentBytes) throw new BrokenSegment('it is too large')
  return verified(file, await readFile(file).catch(unreadable))
}

function unreadable(error: Error): never {
  throw new BrokenSegment(error.message)
}
