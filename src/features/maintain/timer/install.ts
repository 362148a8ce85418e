import { readFile } from 'node:fs/promises'
import { dirname } from 'node:path'

import { syncPath, writeFiles } from '#base/durable-files.ts'
import { exitCode, usageError, type ExitCode } from '#base/errors.ts'
import { notConfirmed } from '#session/confirm.ts'
import { withLocalSession, type LocalSession } from '#session/local-session.ts'
import type { MaintainOptions } from '../command.ts'
import { dayS, intervals, intervalText } from '../interval.ts'
import { cronLine, jobOf, markOf, serviceText, timerText, type Job } from './job.ts'
import { runProgram } from './programs.ts'
import { obstacleOf, systemctl, unitsOf, type Units } from './systemd.ts'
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

export function install(options: MaintainOptions): Promise<ExitCode> {
  return withLocalSession(options, async (session) => {
    const { cluster, printNote } = session
    const job = jobOf(cluster)
    refuseUnfit(job, options.every)
    const units = unitsOf(cluster.name)
    const mayChange = options.dryRun !== true
    const obstacle = await obstacleOf(units, { mayChange })
    if (obstacle === undefined && mayChange) await confirmOther(session, job, units)
    printNote('trial: maintain --dry-run, without a terminal, an SSH agent or your variables')
    const { status, findings } = await runTrial(job, obstacle === undefined ? units : undefined)
    printNote('the trial has logged in to all hosts, and has read the secrets')
    for (const { host, message } of findings) printNote(`! ${host === undefined ? '' : `${host}: `}${message}`)
    const everyS = options.every ?? status.maintenance?.advisedSeconds ?? dayS
    const output: ScheduleJson = { v: 1, type: 'schedule', everySeconds: everyS, timer: null, cron: null }
    const files = [
      { path: units.service, content: serviceText(job, everyS, units.secretsFile), mode: 0o644 },
      { path: units.timer, content: timerText(job, everyS), mode: 0o644 },
    ]
    let text = ''
    if (obstacle !== undefined) {
      output.cron = cronLine(job, everyS)
      printNote(`no timer was installed: ${obstacle}`)
      printNote('add this line to your crontab (crontab -e):')
      text = `${output.cron}\n`
    } else if (mayChange) {
      writeFiles(files)
      await start(units)
      output.timer = units.timer
      printNote(`${units.timer} runs maintain now, and every ${intervalText(everyS)}`)
      printNote(`its output: ${['journalctl', ...units.scope, '-u', units.name].join(' ')}`)
    } else text = files.map(({ path, content }) => `# ${path}\n${content}`).join('\n')
    process.stdout.write(options.json === true ? `${JSON.stringify(output)}\n` : text)
    return exitCode.done
  })
}

/**
 * Starts the timer and a first run. That run records the schedule on the hosts, so that `status` can report a timer
 * that never fires.
 */
async function start(units: Units): Promise<void> {
  const timer = `${units.name}.timer`
  await systemctl(units, 'daemon-reload')
  // Failed runs may have used up the start limit. This fails for a service that systemd has not loaded yet.
  await runProgram(['systemctl', ...units.scope, 'reset-failed', `${units.name}.service`])
  await systemctl(units, 'enable', timer)
  for (const folder of [units.enabledIn, dirname(units.enabledIn)]) syncPath(folder)
  await systemctl(units, 'restart', timer)
  await systemctl(units, 'is-active', timer)
  await systemctl(units, 'start', '--no-block', `${units.name}.service`)
}

function refuseUnfit({ words, environment }: Job, everyS: number | undefined): void {
  if (everyS !== undefined && !intervals.includes(everyS))
    throw usageError(
      `a timer cannot keep the interval ${intervalText(everyS)}`,
      `leave out --every, or choose one of: ${intervals.map(intervalText).join(', ')}`,
    )
  const odd = [...words, ...Object.values(environment)].find((text) => /\p{Cc}/u.test(text))
  if (odd !== undefined)
    throw usageError(`a schedule cannot name ${JSON.stringify(odd)}`, 'use paths without control characters')
}

/** Two inventories may use the same name for their clusters. */
async function confirmOther({ ask }: LocalSession, job: Job, { service }: Units): Promise<void> {
  const mark = markOf(job)
  if ((await readFile(service, 'utf8').catch(() => mark)).startsWith(mark)) return
  if (!(await ask.confirm(`${service} was not written for ${job.inventory}. Replace it?`, '--yes')))
    throw notConfirmed()
}
