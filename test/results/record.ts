import { readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

/** A file of lab tests, a fault trial, or a part of the tests without hosts. */
export interface Test {
  /** Its key in the record: `full cluster/up`. */
  id: string
  /** A hash of the file, if the test is one. */
  fileHash?: string
  /** The other labs are idle meanwhile. */
  isAlone?: boolean
}

export interface Measured {
  /** `unstable`: passed only when repeated. */
  outcome: 'passed' | 'unstable' | 'failed' | 'skipped'
  seconds: number
  /** Of a fault trial: the number of faults, and of events in its first run. */
  hits?: number
  events?: number
}

export interface Entry extends Measured {
  at: string
  commit: string
  /** A hash of the product's source. */
  source: string
  fileHash?: string
}

/** The latest result of each test, by its ID. */
export type Results = Readonly<Record<string, Entry>>

export const recordFile = join(import.meta.dirname, 'latest.json')

export function readResults(file = recordFile): Results {
  try {
    return JSON.parse(readFileSync(file, 'utf8')) as Results
  } catch (cause) {
    throw new Error(`cannot read ${file}; after a merge, keep the newer line of each test`, { cause })
  }
}

/** Writes a line for each test, so that Git can merge the results of two machines. */
export function writeResults(results: Results, file = recordFile): void {
  const lines = Object.entries(results).map(([id, entry]) => `  ${JSON.stringify(id)}: ${JSON.stringify(entry)}`)
  const temporary = `${file}.${process.pid}`
  writeFileSync(temporary, `{\n${lines.toSorted().join(',\n')}\n}\n`, { flush: true })
  renameSync(temporary, file)
}

/** Returns undefined if the test, as it is now, has passed on this source at its first try. */
export function whyOpen({ id, fileHash }: Test, results: Results, source: string): string | undefined {
  const entry = results[id]
  if (entry === undefined) return 'never run'
  if (entry.outcome !== 'passed') return entry.outcome === 'unstable' ? 'passed only when repeated' : entry.outcome
  if (entry.fileHash !== fileHash) return 'changed since it passed'
  return entry.source === source ? undefined : 'passed on another source'
}
