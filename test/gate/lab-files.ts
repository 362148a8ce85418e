import { freezeMembers, labCommand } from './lab.ts'
import type { FileResult } from './reporter.ts'
import { runFiles, type Outcome } from './schedule.ts'
import { countsText, markOf } from './stage.ts'
import { asOneFile, runProject } from './vitest.ts'

export interface LabRun {
  labs: readonly number[]
  env?: Record<string, string>
  /** At this time the running files are ended. */
  untilMs?: number | undefined
  once?: boolean
  onResult(result: FileResult, isRepetition: boolean): void
}

/** A failure just before the end of the time must not decide the run without its repetition. */
const repetitionMs = 4 * 60_000

/** Runs files of integration tests on the labs. Prints a line for each, and the whole output of those that fail. */
export async function runLabFiles(
  files: readonly string[],
  { labs, env, untilMs, once = false, onResult }: LabRun,
): Promise<Outcome> {
  const interrupted = new AbortController()
  const interrupt = (): void => interrupted.abort()
  const endAfter = (extraMs: number): AbortSignal =>
    untilMs === undefined ? interrupted.signal : AbortSignal.any([interrupted.signal, timeoutAt(untilMs + extraMs)])
  const timeIsUp = endAfter(0)
  const lastChance = endAfter(repetitionMs)

  const run = async (file: string, lab: number, isRepetition: boolean): Promise<FileResult | undefined> => {
    const signal = isRepetition ? lastChance : timeIsUp
    if (isRepetition) {
      console.log(`${file} runs again, alone and on new hosts`)
      await reset(lab)
    }
    if (signal.aborted) return undefined
    const begun = performance.now()
    let output = ''
    const parts = await runProject('integration', {
      files: [file],
      env: { ...env, LAB: String(lab) },
      print: (text) => (output += text),
      signal,
    })
    if (signal.aborted) {
      console.log(`${output}\n– ${file} was ended, as the time is up`)
      return undefined
    }
    const seconds = (performance.now() - begun) / 1000
    const result = asOneFile({ file, seconds }, parts)
    if (result.failed > 0) console.log(output)
    onResult(result, isRepetition)
    console.log(`${markOf(result)} ${seconds.toFixed(0).padStart(4)} s  ${file}: ${countsText(result)}`)
    // A failed test may have left hosts frozen or cut off, which would fail the next file too.
    if (result.failed > 0) await reset(lab)
    else await freezeMembers(lab).catch((error: Error) => console.log(error.message))
    return result
  }

  // The tests have process groups of their own, which Ctrl-C does not reach. They must end before their hosts are removed.
  process.prependListener('exit', interrupt)
  try {
    return await runFiles(files, { labs, run, timeIsUp, once })
  } finally {
    process.off('exit', interrupt)
  }
}

async function reset(lab: number): Promise<void> {
  await labCommand(lab, ['reset']).catch((error: Error) => console.log(error.message))
}

function timeoutAt(timeMs: number): AbortSignal {
  const controller = new AbortController()
  setTimeout(() => controller.abort(), Math.max(0, timeMs - Date.now())).unref()
  return controller.signal
}
