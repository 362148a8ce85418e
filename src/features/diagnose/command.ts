import { usageError, type ExitCode } from '#base/errors.ts'
import type { RunEvent } from '#engine/events.ts'
import { ambiguityWarnings, pastTime } from '#etcd/moment.ts'
import type { CommonOptions } from '#session/options.ts'
import { toExitCode } from '#session/print-error.ts'
import { withSession } from '#session/session.ts'
import { loadColorsFor } from '#ui/colors.ts'
import { columnsOf, fit } from '#ui/fit.ts'
import { jsonText } from '#ui/json.ts'
import { collect, type Period } from './collect/collect.ts'
import { conclude, diagnosisExitCode } from './conclude.ts'
import { recordingContents, readRecording, checkRecordingPath, saveRecording } from './recording-file.ts'
import type { Recording } from './recording.ts'
import { diagnosisText } from './text.ts'

export interface DiagnoseOptions extends CommonOptions {
  since?: string
  until?: string
  /** Saves the recording, which is all that was read from the hosts, in this file. */
  out?: string
  /** Examines such a file instead of the hosts. */
  from?: string
}

/** Reads logs and measurements from the hosts, and prints the likely causes of slow or failed requests. */
export function diagnose(options: DiagnoseOptions): Promise<ExitCode> {
  return toExitCode(options, async () => {
    const { from, out } = options
    if (from !== undefined) return report(await readRecording(from), options, (text) => process.stdout.write(text))
    const { warnings, ...period } = periodOf(options, Date.now())
    if (out !== undefined) await checkRecordingPath(out)
    return withSession({ command: 'diagnose', stdout: 'answer' }, options, async (session) => {
      for (const warning of warnings) session.emit(warning)
      const recording = await collect(session, period)
      if (out !== undefined) saveRecording(out, recording)
      const code = await report(recording, options, session.answer)
      if (out !== undefined && options.json !== true)
        session.answer(`\nSaved ${out}. It contains only:\n${recordingContents.map((line) => `  ${line}\n`).join('')}`)
      return code
    })
  })
}

/** The period to examine, by default one hour up to `--until` or now, with warnings about ambiguous times. */
export function periodOf(
  { since, until }: Pick<DiagnoseOptions, 'since' | 'until'>,
  nowMs: number,
): Period & { warnings: RunEvent[] } {
  const end = until === undefined || until === 'now' ? undefined : pastTime(until, '--until', nowMs)
  const start = since === undefined ? undefined : pastTime(since, '--since', nowMs)
  const untilMs = end?.timeMs
  const sinceMs = start?.timeMs ?? Math.max(0, (untilMs ?? nowMs) - 3_600_000)
  const warnings = [start, end].flatMap((moment) => (moment === undefined ? [] : ambiguityWarnings(moment)))
  if (sinceMs < (untilMs ?? Infinity)) return { sinceMs, untilMs, warnings }
  throw usageError('--since must be earlier than --until', 'for example: --since 6h --until 5h')
}

async function report(recording: Recording, { json }: CommonOptions, print: (text: string) => void): Promise<ExitCode> {
  const diagnosis = conclude(recording)
  const view = {
    colors: await loadColorsFor('stdout'),
    ...(process.stdout.isTTY && { maxWidth: process.stdout.columns }),
  }
  print(`${json === true ? jsonText(diagnosis) : fit(diagnosisText(diagnosis, view), columnsOf(process.stdout))}\n`)
  return diagnosisExitCode(diagnosis, recording)
}
