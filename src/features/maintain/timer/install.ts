import { readFile } from 'node:fs/promises'

import { writeFiles } from '#base/durable-files.ts'
import { exitCode, usageError, type ExitCode } from '#base/errors.ts'
import { notConfirmed } from '#session/confirm.ts'
import { withLocalSession, type LocalSession } from '#session/local-session.ts'
import type { MaintainOptions } from '../command.ts'
import { dayS, intervals, intervalText } from '../interval.ts'
import { readOwnCronLines, removeCronLines } from './crontab.ts'
import { cronLine, jobOf, type MaintainJob } from './job.ts'
import { localScheduler } from './own-scheduler.ts'
import type { Scheduler } from './scheduler.ts'
import { stableProgram } from './stable-paths.ts'
import { runTrial } from './trial.ts'

/** The output of `maintain --install --json`. */
export interface ScheduleJson {
  v: 1
  type: 'schedule'
  everySeconds: number
  /** The path of the timer, if it was started. */
  timer: string | null
  /** The line for the crontab, if this machine cannot keep a timer. */
  cron: string | null
}

/**
 * Runs `maintain --install`: tries `maintain` once as a scheduler would start it, then installs a timer on this
 * machine. If the machine cannot keep a timer, prints a line for the crontab instead. A dry run prints the timer's
 * files.
 */
export function install(options: MaintainOptions): Promise<ExitCode> {
  return withLocalSession(options, async (session) => {
    const { cluster, printNote } = session
    const program = stableProgram()
    const job = jobOf(cluster, program)
    refuseUnfit(job, options.every)
    const scheduler = localScheduler(cluster.name)
    const mayChange = options.dryRun !== true
    const obstacle = await scheduler.obstacle({ mayChange })
    if (obstacle === undefined && mayChange) await confirmReplacing(session, job, scheduler)
    printNote('trial: maintain --dry-run, without a terminal, an SSH agent or your variables')
    const { status, findings } = await runTrial(job, obstacle === undefined ? scheduler : undefined)
    printNote('the trial has logged in to all hosts, and has read the secrets')
    for (const { host, message } of findings) printNote(`! ${host === undefined ? '' : `${host}: `}${message}`)
    const everyS = scheduler.intervalOf(options.every ?? status.maintenance?.advisedSeconds ?? dayS)
    const output: ScheduleJson = { v: 1, type: 'schedule', everySeconds: everyS, timer: null, cron: null }
    const files = scheduler.files(job, everyS)
    let text = ''
    if (obstacle !== undefined) {
      output.cron = cronLine(job, everyS)
      printNote(`no timer was installed: ${obstacle}`)
      const previous = await readOwnCronLines(job)
      for (const line of previous) printNote(`your crontab has: ${line}`)
      printNote(
        previous.length > 0 ? 'replace it with this line (crontab -e):' : 'add this line to your crontab (crontab -e):',
      )
      text = `${output.cron}\n`
    } else if (mayChange) {
      writeFiles(files)
      await scheduler.start()
      output.timer = scheduler.timer
      printNote(`${scheduler.timer} runs maintain now, and every ${intervalText(everyS)}`)
      for (const note of [...scheduler.notes, ...(await removeCronLines(job))]) printNote(note)
    } else text = files.map(({ path, content }) => `# ${path}\n${content}`).join('\n')
    for (const warning of program.warnings) printNote(`! ${warning}`)
    process.stdout.write(options.json === true ? `${JSON.stringify(output)}\n` : text)
    return exitCode.done
  })
}

function refuseUnfit({ words, environment }: MaintainJob, everyS: number | undefined): void {
  if (everyS !== undefined && !intervals.includes(everyS))
    throw usageError(
      `a timer cannot keep the interval ${intervalText(everyS)}`,
      `leave out --every, or choose one of: ${intervals.map(intervalText).join(', ')}`,
    )
  const invalid = [...words, ...Object.values(environment)].find((text) => /\p{Cc}/u.test(text))
  if (invalid !== undefined)
    throw usageError(`a schedule cannot name ${JSON.stringify(invalid)}`, 'use paths without control characters')
}

/** Asks before it replaces the timer of another inventory, whose cluster may have the same name. */
async function confirmReplacing({ ask }: LocalSession, job: MaintainJob, scheduler: Scheduler): Promise<void> {
  const { service } = scheduler
  const text = await readFile(service, 'utf8').catch(() => undefined)
  if (text === undefined || scheduler.isFor(job, text)) return
  if (!(await ask.confirm(`${service} was not written for ${job.inventory}. Replace it?`, '--yes')))
    throw notConfirmed()
}
