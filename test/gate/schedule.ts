import type { FileResult } from './reporter.ts'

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

interface Job {
  file: string
  /** The result of the first run, if this is the repetition. */
  failed?: FileResult
}

/**
 * Runs the files in their order. A failed file is repeated once, alone, because real hosts on a busy machine sometimes miss a deadline.
 * The whole file is repeated, as its tests depend on each other.
 */
export async function runFiles(files: readonly string[], schedule: Schedule): Promise<Outcome> {
  const outcome: Outcome = { results: [], unstable: [], notRun: [] }
  // The files that run alone come first, so that no lab waits for the other to become idle.
  const waiting = files.map((file): Job => ({ file })).toSorted((a, b) => Number(isAlone(b)) - Number(isAlone(a)))
  const running = new Map<number, { job: Job; ended: Promise<unknown> }>()

  const run = async (job: Job, lab: number): Promise<void> => {
    const { file, failed } = job
    const isTooLate = schedule.timeIsUp.aborted && failed === undefined
    const result = isTooLate ? undefined : await schedule.run(file, lab, failed !== undefined)
    if (failed !== undefined) noteRepetition(outcome, failed, result)
    else if (result === undefined) outcome.notRun.push(file)
    else if (result.failed > 0 && schedule.once !== true) waiting.unshift({ file, failed: result })
    else outcome.results.push(result)
  }

  while (waiting.length > 0 || running.size > 0) {
    for (const lab of schedule.labs.filter((each) => !running.has(each))) {
      const others = [...running.values()].map(({ job }) => job)
      const job = nextJob(waiting, others, lab === schedule.labs[0])
      if (job === undefined) continue
      waiting.splice(waiting.indexOf(job), 1)
      running.set(lab, { job, ended: run(job, lab).then(() => running.delete(lab)) })
    }
    await Promise.race([...running.values()].map(({ ended }) => ended))
  }
  return outcome
}

/** A repetition counts only if it has run tests and all have passed. */
export function noteRepetition(outcome: Outcome, failed: FileResult, repeated: FileResult | undefined): void {
  const hasPassed = repeated !== undefined && repeated.passed > 0 && repeated.failed === 0
  if (hasPassed) outcome.unstable.push(failed.file)
  outcome.results.push(hasPassed ? repeated : failed)
}

function nextJob(waiting: readonly Job[], running: readonly Job[], isFirstLab: boolean): Job | undefined {
  // inventory.example.ts has the addresses of the first lab.
  const job = waiting.find((each) => isFirstLab || isAlone(each) || !each.file.endsWith('.first-lab.test.ts'))
  if (job === undefined || running.some(isAlone)) return undefined
  return isAlone(job) && (running.length > 0 || !isFirstLab) ? undefined : job
}

/** `*.alone.test.ts` judges latencies, which the load of another lab would change. */
function isAlone({ file, failed }: Job): boolean {
  return failed !== undefined || file.endsWith('.alone.test.ts')
}
