import { createReadStream, existsSync, readdirSync } from 'node:fs'
import { open, rm, stat, writeFile, type FileHandle } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'

import { z } from 'zod'

import { createFile, removePath, renamePath, syncPath } from '#base/durable-files.ts'
import { usageError, type DeployError } from '#base/errors.ts'
import { prepareSecretFile } from '#base/secret-files.ts'
import { hasUtf16Mark } from '#base/text-file.ts'
import { KeyIds } from '#etcd/kv/key-ids.ts'
import { KeyMap } from '#etcd/kv/key-map.ts'
import { NumberMap } from '#etcd/kv/number-map.ts'
import { reservePartFile } from '#transfer/part-files.ts'
import { nothingLeftOut, reasons, type Omissions } from './left-out.ts'
import type { KeyWrite } from './steps.ts'

/** The file is read and written in pieces of this size. The header must fit into the first one. */
const chunkBytes = 2 ** 20

const headerSchema = z.object({
  format: z.literal('etcd-deploy keys restore 1'),
  cluster: z.string(),
  clusterId: z.string(),
  time: z.iso.datetime(),
  /** A command that resumes the restore, whenever it is run. */
  command: z.string(),
  /** The same command with `--at` as it was typed, which may mean another time in a later run. */
  typed: z.string().optional(),
  /** Describes where the values came from. */
  origin: z.string(),
  /** The selected keys, as on the command line. */
  prefix: z.string(),
  exact: z.boolean(),
  namespace: z.string().optional(),
  etcdPrefix: z.string().optional(),
})

/** The first line of an undo file, which identifies the restore. */
export type Header = Omit<z.infer<typeof headerSchema>, 'format'>
/** A step, which is one put or delete, with its position in the file. */
export type NumberedStep = KeyWrite & { index: number }

/** What the plan has found besides its steps. */
export interface Remarks extends Omissions {
  cautions: string[]
  /** The caution about objects that lose their owner, which the result repeats. */
  disowned?: string[] | undefined
  /**
   * True if a Kubernetes object is not restored because its deletion had already begun at the chosen moment. The result
   * then advises an earlier moment. Objects that controllers delete routinely do not count.
   */
  lacksUnmarked?: boolean | undefined
  /**
   * Set if the steps must be written in order. Each entry is the index of a step, and adds a pause of one second before
   * it.
   */
  pauses?: number[] | undefined
}

/** How far the restore has come, according to the file. */
export interface UndoProgress {
  /** The steps from this one on were never sent. */
  sent: number
  /** The revision at which each step was written, or 0 if another client was faster. */
  outcomes: NumberMap
  /** The steps whose keys another client has given another value. */
  conflicts: Set<number>
  remarks: Remarks
}

/** One line of the progress. The steps in `indexes` have the outcome `revision`. */
export type ProgressEntry = { sent: number } | { revision: number; indexes: number[] } | { conflicts: number[] }

/**
 * The saved plan of a `keys restore`, which writes past values of keys into the running cluster. It lets a later run
 * resume the restore, even after a compaction, or undo it. An empty file beside it marks the restore as unfinished.
 *
 * Each line is JSON: the header, the steps, the number of steps, the remarks, the keys that need no write, and then the
 * progress. A step is `[key, guard, before, after]`: the key and its values in base64, and as `guard` the revision that
 * the key must still have.
 */
export class UndoFile {
  path: string
  readonly header: Header

  private constructor(path: string, header: Header) {
    this.path = path
    this.header = header
  }

  /**
   * Saves a plan under a hidden temporary name. Call `begin` to carry it out, or `discard`. Iterating over `steps` may
   * still add to `remarks`, so these are written afterwards. `standing` has the keys that exist both in the
   * past and now, and so need no write, with their revisions.
   */
  static async write(
    folder: string,
    header: Header,
    steps: AsyncIterable<KeyWrite>,
    remarks: Remarks,
    standing: KeyMap,
  ): Promise<UndoFile> {
    const { path } = await reservePartFile(folder, 'keys.undo', false)
    try {
      await writeFile(path, inChunks(linesOf(header, steps, remarks, standing)), {
        mode: prepareSecretFile(path),
        flag: 'wx',
        flush: true,
      })
    } catch (error) {
      await rm(path, { force: true })
      throw error
    }
    return new UndoFile(path, header)
  }

  static async read(file: string): Promise<UndoFile> {
    const path = resolve(file)
    if ((await stat(path).catch(() => undefined))?.isFile() !== true)
      throw usageError(`there is no file ${path}`, whereToFind)
    const start = Buffer.concat(await createReadStream(path, { end: chunkBytes }).toArray())
    const { data } = headerSchema.safeParse(
      parsed(start.subarray(0, start.includes('\n') ? start.indexOf('\n') : undefined)),
    )
    if (data !== undefined) return new UndoFile(path, data)
    throw invalid(path, hasUtf16Mark(start) ? 'it was converted to UTF-16' : 'its first line is not from keys restore')
  }

  /** The files of the cluster's interrupted restores, the oldest first. */
  static async unfinished(folder: string, cluster: string): Promise<UndoFile[]> {
    const names = readdirSync(folder).filter((name) => name.endsWith('.undo') && existsSync(marker(join(folder, name))))
    const files = await Promise.all(names.toSorted().map((name) => UndoFile.read(join(folder, name))))
    return files.filter(({ header }) => header.cluster === cluster)
  }

  /** Gives the file its name, and marks it as unfinished. */
  async begin(): Promise<void> {
    const { cluster, time } = this.header
    const path = join(dirname(this.path), `${cluster}-keys-${time.replaceAll(/[:.]/g, '-')}.undo`)
    prepareSecretFile(path)
    renamePath(this.path, path)
    this.path = path
    createFile({ path: marker(path), content: '' })
  }

  discard(): Promise<void> {
    return rm(this.path, { force: true })
  }

  /** Removes the marker of an unfinished restore. The file stays, for `--undo`. */
  async finish(): Promise<void> {
    syncPath(this.path)
    removePath(marker(this.path))
  }

  async *steps(): AsyncGenerator<NumberedStep> {
    let index = -1
    for await (const lines of this.#lines())
      for (const line of lines) {
        // Skip the header.
        if (index++ === -1) continue
        const { data } = stepSchema.safeParse(parsed(line))
        if (data === undefined) {
          if (line.toString().trimEnd() === `{"steps":${index - 1}}`) return
          throw this.#damagedAt(index)
        }
        const [key, guard, before, after] = data
        yield {
          index: index - 1,
          key: Buffer.from(key, 'base64'),
          guard,
          before: bytesOf(before),
          after: bytesOf(after),
        }
      }
    throw this.#damagedAt(index)
  }

  async progress(): Promise<UndoProgress> {
    const progress: UndoProgress = {
      sent: 0,
      outcomes: new NumberMap(),
      conflicts: new Set(),
      remarks: { ...nothingLeftOut(), cautions: [] },
    }
    for await (const entries of this.#entries('{', entrySchema))
      for (const entry of entries) {
        if ('sent' in entry) progress.sent = Math.max(progress.sent, entry.sent)
        else if ('leftOut' in entry)
          progress.remarks = { ...entry, leftOut: { ...progress.remarks.leftOut, ...entry.leftOut } }
        else if ('conflicts' in entry) for (const index of entry.conflicts) progress.conflicts.add(index)
        else for (const index of entry.indexes) progress.outcomes.set(index, entry.revision)
      }
    return progress
  }

  /** Reads the keys that needed no write. Files that etcd-deploy 1.1.0 or earlier has written list none. */
  async standing(): Promise<KeyMap> {
    const standing = new KeyMap(new KeyIds())
    for await (const entries of this.#entries('[null,', standingSchema))
      for (const [, name, revision] of entries) standing.set(Buffer.from(name, 'latin1'), revision)
    return standing
  }

  /**
   * Lets `work` append progress entries. A `sent` entry is synced before `record` resolves, so that a crash cannot hide
   * a write.
   */
  async recording<T>(work: (record: (entry: ProgressEntry) => Promise<void>) => Promise<T>): Promise<T> {
    const handle: FileHandle = await open(this.path, 'a')
    try {
      // End a line that a crash may have cut off.
      await handle.appendFile('\n')
      return await work(async (entry) => {
        await handle.appendFile(`${JSON.stringify(entry)}\n`)
        if ('sent' in entry) await handle.datasync()
      })
    } finally {
      await handle.close()
    }
  }

  /** Parses the lines that begin with this text, and skips the invalid ones, such as one that a crash has cut off. */
  async *#entries<T>(beginning: string, schema: z.ZodType<T>): AsyncGenerator<Iterable<T>> {
    const wanted = Buffer.from(beginning)
    for await (const lines of this.#lines())
      yield lines
        .filter((line) => wanted.every((byte, index) => line[index] === byte))
        .map((line) => schema.safeParse(parsed(line)).data)
        .filter((entry) => entry !== undefined)
  }

  /** Yields the lines of each chunk. They are only valid until the next chunk, as all share one buffer. */
  async *#lines(): AsyncGenerator<IteratorObject<Buffer>> {
    await using handle = await open(this.path)
    let buffer = Buffer.allocUnsafeSlow(chunkBytes)
    // The buffer begins with so many bytes of an incomplete line.
    let restBytes = 0
    for (;;) {
      if (restBytes > longestLine) throw invalid(this.path, 'one of its lines is too long')
      if (restBytes === buffer.length) buffer = Buffer.concat([buffer], 2 * buffer.length)
      const { bytesRead } = await handle.read(buffer, restBytes, buffer.length - restBytes)
      const filled = buffer.subarray(0, restBytes + bytesRead)
      const lastEnd = bytesRead === 0 ? filled.length : filled.lastIndexOf(newline)
      if (lastEnd !== -1) yield split(filled.subarray(0, lastEnd))
      if (bytesRead === 0) return
      restBytes = filled.copy(buffer, 0, lastEnd + 1)
    }
  }

  #damagedAt(index: number): DeployError {
    return invalid(this.path, `it is damaged or incomplete at line ${index + 1}`)
  }
}

const newline = 0x0a

function* split(lines: Buffer): Generator<Buffer> {
  let begin = 0
  for (let end; (end = lines.indexOf(newline, begin)) !== -1; begin = end + 1) yield lines.subarray(begin, end)
  yield lines.subarray(begin)
}

const stepSchema = z.tuple([z.string().min(1), z.int().min(0), z.string().nullable(), z.string().nullable()])
/** A key that needs no write, in Latin-1, and its revision. The leading `null` distinguishes the line from a step. */
const standingSchema = z.tuple([z.null(), z.string(), z.int().min(0)])
const entrySchema = z.union([
  z.object({ sent: z.int() }),
  z.object({ revision: z.int().min(0), indexes: z.array(z.uint32()) }),
  z.object({ conflicts: z.array(z.int()) }),
  z.object({
    leftOut: z.record(z.string(), z.int()),
    leftOutKeys: z.partialRecord(z.enum(reasons), z.array(z.string())).default({}),
    cautions: z.array(z.string()).default([]),
    disowned: z.array(z.string()).optional(),
    lacksUnmarked: z.boolean().optional(),
    pauses: z.array(z.int()).optional(),
  }),
])
/** Enough for a step with two values in base64, each three times the largest request that etcd recommends. */
const longestLine = 80 * 2 ** 20
const whereToFind = 'keys restore prints the path of its file, which is in .etcd-deploy/snapshots beside the inventory'

async function* linesOf(
  header: Header,
  steps: AsyncIterable<KeyWrite>,
  remarks: Remarks,
  standing: KeyMap,
): AsyncGenerator<string> {
  yield JSON.stringify({ format: headerSchema.shape.format.value, ...header })
  let count = 0
  for await (const { key, guard, before, after } of steps) {
    yield `[${jsonOf(key)},${guard},${jsonOf(before)},${jsonOf(after)}]`
    count++
  }
  yield `{"steps":${count}}`
  yield JSON.stringify(remarks)
  for (const [key, revision] of standing) yield JSON.stringify([null, key.toString('latin1'), revision])
}

/** Joins lines in one buffer, because long strings would stay in memory for long. A chunk is valid until the next. */
async function* inChunks(lines: AsyncIterable<string>): AsyncGenerator<Buffer | string> {
  const chunk = Buffer.allocUnsafeSlow(chunkBytes)
  let filled = 0
  for await (const line of lines) {
    // A character takes up to three bytes.
    if (filled + 3 * line.length < chunkBytes) filled += chunk.write(line, filled)
    else {
      yield chunk.subarray(0, filled)
      yield line
      filled = 0
    }
    chunk[filled++] = newline
  }
  yield chunk.subarray(0, filled)
}

function jsonOf(bytes: Buffer | undefined): string {
  return bytes === undefined ? 'null' : `"${bytes.toString('base64')}"`
}

function bytesOf(text: string | null): Buffer | undefined {
  return text === null ? undefined : Buffer.from(text, 'base64')
}

function parsed(line: Buffer): unknown {
  try {
    return JSON.parse(line.toString().trim())
  } catch {
    return undefined
  }
}

function marker(path: string): string {
  return `${path}.unfinished`
}

function invalid(path: string, why: string): DeployError {
  return usageError(`${path} is not a valid undo file: ${why}`, `use the file unchanged; ${whereToFind}`)
}
