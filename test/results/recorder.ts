import { readTestedCommit, sourceHash } from '../gate/where-run.ts'
import { readResults, recordFile, whyOpen, writeResults, type Entry, type Measured, type Test } from './record.ts'
import { standingLine } from './standing.ts'

export interface Recorder {
  /** Returns the result if it counts for a release. */
  passOf(id: string): Entry | undefined
  /** Saves at once, as the run may be killed. Ignores a test that is not listed, such as a fault at a chosen event. */
  save(id: string, measured: Measured): void
  standing(): string
}

/**
 * Opens the record for one run. Passes of tests that `all` lacks are dropped, so that the record does not grow. Their
 * other results stay, or renaming a test would hide its failure.
 */
export async function openRecorder(
  all: readonly Test[],
  { file = recordFile, sourceNow = sourceHash } = {},
): Promise<Recorder> {
  const tests = new Map(all.map((test) => [test.id, test]))
  const source = sourceNow()
  const commit = await readTestedCommit()
  return {
    passOf(id) {
      const test = tests.get(id)
      const results = readResults(file)
      return test !== undefined && whyOpen(test, results, source) === undefined ? results[id] : undefined
    },
    save(id, measured) {
      const test = tests.get(id)
      if (test === undefined) return
      // A run on another lab may have added results.
      const results = readResults(file)
      // A test that has ended early would unbalance the shards.
      const leastSeconds = ['failed', 'skipped'].includes(measured.outcome) ? (results[id]?.seconds ?? 0) : 0
      const entry: Entry = {
        ...measured,
        seconds: Math.max(leastSeconds, Math.round(measured.seconds)),
        at: new Date().toISOString().replace(/\.\d+/, ''),
        commit,
        // After an edit during the run, the test may have used parts of both sources.
        source: sourceNow() === source ? source : 'mixed',
        ...(test.keptFor !== undefined && { version: test.keptFor }),
        ...(test.fileHash !== undefined && { fileHash: test.fileHash }),
      }
      const others = Object.entries(results).filter(([other, { outcome }]) => tests.has(other) || outcome !== 'passed')
      writeResults({ ...Object.fromEntries(others), [id]: entry }, file)
    },
    standing: () => standingLine(all, readResults(file), sourceNow()),
  }
}
