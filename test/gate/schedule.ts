import { runOnLabs } from './on-labs.ts'
import type { FileResult } from './reporter.ts'
import { outcomeOf } from './stage.ts'

export interface Schedule {
  /** Files run side by side, one in each lab. */
  labs: readonly number[]
  /** Returns undefined if the file was ended because the time is up. A repetition gets new hosts. */
  run(file: string, lab: number, isRepetition: boolean): Promise<FileResult | undefined>
  /** No file begins after this, apart from repetitions. */
  timeIsUp: AbortSignal
  /** Repeats no file, which saves time if many are expected to fail. */
  once?: boolean
}

export interface Outcome {
  results: FileResult[]
  /** The files that failed first and then passed. */
  unstable: string[]
  notRun: string[]
}

/** Runs files of tests. After a failure, the whole file is repeated, as its tests depend on each other. */
export async function runFiles(files: readonly string[], schedule: Schedule): Promise<Outcome> {
  const attempts = await runOnLabs<string, number, FileResult | undefined>(files, {
    labs: schedule.labs,
    run: async (file, lab, isRepetition) =>
      schedule.timeIsUp.aborted && !isRepetition ? undefined : schedule.run(file, lab, isRepetition),
    needsRepetition: (result) => schedule.once !== true && result !== undefined && result.failed > 0,
    isAlone: runsAlone,
    // inventory.example.ts has the addresses of the first lab.
    needsFirstLab: (file) => file.endsWith('.first-lab.test.ts'),
  })
  const outcome: Outcome = { results: [], unstable: [], notRun: [] }
  for (const { job, first, repeated } of attempts) {
    if (first === undefined) outcome.notRun.push(job)
    else if (repeated === undefined) outcome.results.push(first)
    else noteRepetition(outcome, first, repeated)
  }
  return outcome
}

/** The files that were not run, or of which a test was skipped. */
export function incompleteFiles({ results, notRun }: Outcome): string[] {
  return [...notRun, ...results.filter((result) => outcomeOf(result) === 'skipped').map(({ file }) => file)]
}

/** Such a file judges latencies or emulates a machine, and the load of another lab would fail it. */
export function runsAlone(file: string): boolean {
  return file.includes('.alone.')
}

/** A repetition counts only if it has run tests and all have passed. */
function noteRepetition(outcome: Outcome, failed: FileResult, repeated: FileResult | undefined): void {
  const hasPassed = repeated !== undefined && repeated.passed > 0 && repeated.failed === 0
  if (hasPassed) outcome.unstable.push(failed.file)
  outcome.results.push(hasPassed ? repeated : failed)
}
