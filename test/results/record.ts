import { spawnSync } from 'node:child_process'
import { readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import * as z from 'zod'

/** A file of lab tests, a fault trial, or a part of the tests without hosts. */
export interface Test {
  /** Its key in the record: `full cluster/up`. */
  id: string
  /** A hash of the test's own files, without helpers. Fault trials have none. */
  fileHash?: string
  /** The other labs are idle meanwhile. */
  isAlone?: boolean
  /** A pass of this version still counts after later fixes. */
  keptFor?: string
}

const lineSchema = z.object({
  id: z.string(),
  /** `unstable`: passed only when repeated. */
  outcome: z.enum(['passed', 'unstable', 'failed', 'skipped']),
  seconds: z.number().nonnegative(),
  /** Of a fault trial: the number of faults, and of events in its first run. */
  hits: z.number().exactOptional(),
  events: z.number().exactOptional(),
  at: z.iso.datetime(),
  commit: z.string(),
  /** A hash of the product's source. */
  source: z.string(),
  version: z.string().exactOptional(),
  fileHash: z.string().exactOptional(),
})

export type Entry = Omit<z.infer<typeof lineSchema>, 'id'>
export type Measured = Pick<Entry, 'outcome' | 'seconds' | 'hits' | 'events'>

/** The latest result of each test, by its ID. */
export type Results = Readonly<Record<string, Entry>>

export const recordFile = join(import.meta.dirname, 'latest.jsonl')

export function readResults(file = recordFile): Results {
  return parseResults(readFileSync(file, 'utf8'), file)
}

/** Shards are cut from these results. Otherwise each shard that runs in a clone would move the borders of the next one. */
export function committedResults(): Results {
  const { status, stdout } = spawnSync('git', ['show', 'HEAD:./latest.jsonl'], {
    cwd: import.meta.dirname,
    encoding: 'utf8',
  })
  return status === 0 ? parseResults(stdout, recordFile) : {}
}

/** After a merge, a test may have two lines. The newer one counts. */
function parseResults(text: string, file: string): Results {
  const lines = text.split('\n').flatMap((line, index) => {
    try {
      return line.trim() === '' ? [] : lineSchema.parse(JSON.parse(line.trim()))
    } catch (cause) {
      throw new Error(`${file}:${index + 1} is no result: delete that line`, { cause })
    }
  })
  return Object.fromEntries(lines.toSorted((a, b) => a.at.localeCompare(b.at)).map(({ id, ...entry }) => [id, entry]))
}

export function writeResults(results: Results, file = recordFile): void {
  const lines = Object.entries(results).map(([id, entry]) => `${JSON.stringify(lineSchema.parse({ id, ...entry }))}\n`)
  const temporary = `${file}.${process.pid}`
  writeFileSync(temporary, lines.toSorted().join(''), { flush: true })
  renameSync(temporary, file)
}

/** Returns undefined if the test, as it is now, has passed at its first try, on a source that counts. */
export function whyOpen({ id, fileHash, keptFor }: Test, results: Results, source: string): string | undefined {
  const entry = results[id]
  if (entry === undefined) return 'never run'
  if (entry.outcome !== 'passed') return entry.outcome === 'unstable' ? 'passed only when repeated' : entry.outcome
  if (entry.fileHash !== fileHash) return 'changed since it passed'
  const isKept = keptFor !== undefined && entry.version === keptFor && entry.source !== 'mixed'
  return entry.source === source || isKept ? undefined : 'passed on another source'
}
