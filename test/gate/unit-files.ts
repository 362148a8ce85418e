import type { FileResult } from './reporter.ts'
import { noteRepetition, type Outcome } from './schedule.ts'
import { asOneFile } from './vitest.ts'

/** More failed files than this are no accident. */
const mostRepeated = 5

/**
 * Runs all unit tests; `run` does that if it gets no files. A failed file is repeated once, alone, like one of the lab, because many of
 * these tests time real processes. An error that belongs to no file is not repeated.
 */
export async function runUnitFiles(run: (files: string[]) => Promise<FileResult[]>, once: boolean): Promise<Outcome> {
  const results = await run([])
  const failed = results.filter((result) => result.failed > 0 && result.file !== '')
  const repeated = once || failed.length > mostRepeated ? [] : failed
  const outcome: Outcome = { results: results.filter((result) => !repeated.includes(result)), unstable: [], notRun: [] }
  for (const first of repeated) {
    console.log(`${first.file} runs again, alone`)
    noteRepetition(outcome, first, asOneFile(first, await run([first.file])))
  }
  return outcome
}
