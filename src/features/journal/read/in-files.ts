import { readFile, stat } from 'node:fs/promises'

import type { TimeMark } from '../../../etcd/moment.ts'
import { linesOf, markIn, startIn } from './contents.ts'
import { Journal } from './journal.ts'
import { BrokenSegment, segmentOf, verified, type Segment } from './segment.ts'

/** The journal of a cluster among local files, which `copyWith` has made. `onBroken` gets the open and the unpacked segments that cannot be used. */
export async function journalInFiles(
  files: readonly string[],
  clusterId: string,
  onBroken: (file: string, cause: string) => void,
): Promise<Journal> {
  const segments: Segment[] = []
  // Browsers and some clients of object stores do that while they download.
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
    async marks(chosen) {
      const marks: TimeMark[][] = []
      for (const { file } of chosen) marks.push((await scan(file)).marks)
      return marks.flat()
    },
  })
}

/** Its name stays the same while it grows, so only its contents tell its revisions. */
async function openSegment(
  file: string,
  sizeBytes: number,
  onBroken: (file: string, cause: string) => void,
): Promise<Segment | undefined> {
  const [, clusterId, node] = /[-/]([0-9a-f]{1,16})-open-[ab]-([^/]+)\.journal\.gz$/.exec(file) ?? []
  if (clusterId === undefined || node === undefined) return undefined
  const { after, marks, cause } = await scan(file)
  const [first, last] = [marks[0], marks.at(-1)]
  if (cause !== undefined || last === undefined) onBroken(file, cause ?? 'it has no complete run')
  if (after === undefined || first === undefined || last === undefined) return undefined
  return { file, node, clusterId, after, last: last.revision, fromMs: first.timeMs, toMs: last.timeMs, sizeBytes }
}

/** gzip has verified the changes of a run before its mark appears. */
async function scan(file: string): Promise<{ after: number | undefined; marks: TimeMark[]; cause?: string }> {
  const marks: TimeMark[] = []
  let after: number | undefined
  try {
    for await (const line of linesOf(await bytesOf(file))) {
      after ??= startIn(line)
      const mark = markIn(line)
      if (mark !== undefined) marks.push(mark)
    }
    return { after, marks }
  } catch (error) {
    if (!(error instanceof BrokenSegment)) throw error
    return { after, marks, cause: error.message }
  }
}

async function bytesOf(file: string): Promise<Buffer> {
  const bytes = await readFile(file).catch((error: Error) => {
    throw new BrokenSegment(error.message)
  })
  return verified(file, bytes)
}
