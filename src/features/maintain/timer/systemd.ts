import { existsSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { homedir } from 'node:os'
import { dirname, join } from 'node:path'

import { removePath, syncPath, writeFiles } from '#base/durable-files.ts'
import { ownUser } from '#base/own-user.ts'
import { markOf, maintainServiceText, maintainTimerText, maintainUnitText, type MaintainJob } from './job.ts'
import { mustRun, readOutput, runProgram, type Output } from './programs.ts'
import type { Scheduler } from './scheduler.ts'

/**
 * Schedules `etcd-deploy maintain` on this machine, with a systemd service and timer of this name. `Scheduler` explains
 * the fields.
 */
export function systemdScheduler(name: string): Scheduler {
  const units = unitsOf(name)
  const { timer, service, secretsFile } = units
  return {
    timer,
    service,
    secretsFile,
    notes: [`its output: ${['journalctl', ...units.scope, '-u', name].join(' ')}`],
    obstacle: (options) => checkTimerSupport(units, options),
    isFor: (job, text) => text.startsWith(markOf(job)),
    intervalOf: (wantedS) => wantedS,
    files: (job, everyS) => [
      { path: service, content: maintainServiceText(job, everyS, secretsFile), publicMode: 0o644 },
      { path: timer, content: maintainTimerText(job, everyS), publicMode: 0o644 },
    ],
    runOnce: (job, options) => runOnce(units, job, options),
    start: () => start(units),
    remove: () => remove(units),
  }
}

/** The units of one cluster in the systemd of the controller: that of the system for root, else the user's own. */
interface Units {
  /** `--user`, or nothing. */
  scope: string[]
  name: string
  service: string
  timer: string
  /** The directory of the link that enables the timer. */
  enabledIn: string
  secretsFile: string
  /** A directory for files that last until the next boot. */
  runtime: string
  /** The directory for units that last until the next boot. */
  temporaryFolder: string
}

function unitsOf(name: string): Units {
  const isRoot = ownUser().uid === 0
  const config = isRoot ? '/etc' : join(homedir(), '.config')
  const runtime = isRoot ? '/run' : (process.env['XDG_RUNTIME_DIR'] ?? `/run/user/${ownUser().uid}`)
  const unitSubfolder = join('systemd', isRoot ? 'system' : 'user')
  const folder = join(config, unitSubfolder)
  return {
    scope: isRoot ? [] : ['--user'],
    name,
    service: join(folder, `${name}.service`),
    timer: join(folder, `${name}.timer`),
    enabledIn: join(folder, 'timers.target.wants'),
    secretsFile: join(config, 'etcd-deploy', `${name}.env`),
    runtime,
    temporaryFolder: join(runtime, unitSubfolder),
  }
}

/**
 * Returns why systemd cannot run the timer, if so. With `mayChange`, enables lingering, so that the user's systemd runs
 * without a login.
 */
async function checkTimerSupport({ scope }: Units, { mayChange }: { mayChange: boolean }): Promise<string | undefined> {
  if (!existsSync('/run/systemd/system')) return 'this machine does not run systemd'
  // The system's own systemd, which root uses, always runs.
  if (scope.length === 0) return undefined
  const { username } = ownUser()
  const lingerCommand = `sudo loginctl enable-linger ${username}`
  if ((await runProgram(['systemctl', ...scope, 'show-environment'])).code !== 0)
    return `the systemd of ${username} does not answer (for a timer: ${lingerCommand}, and log in as this user)`
  if (!mayChange || existsSync(join(lingerFolder, username))) return undefined
  if ((await runProgram(['loginctl', '--no-ask-password', 'enable-linger'])).code === 0) {
    for (const folder of [lingerFolder, dirname(lingerFolder)]) syncPath(folder)
    return undefined
  }
  return `the timers of ${username} would stop at the logout (for a timer: ${lingerCommand}, then the same command)`
}

const lingerFolder = '/var/lib/systemd/linger'

/**
 * Runs the job once as a trial, in a temporary copy of the service. `systemd-run` would be simpler, but needs a D-Bus
 * of the user, which many servers lack.
 */
async function runOnce(units: Units, job: MaintainJob, options: readonly string[]): Promise<Output> {
  const name = `${units.name}-trial-${process.pid}.service`
  const path = join(units.temporaryFolder, name)
  const folder = await mkdtemp(join(units.runtime, 'etcd-deploy-trial-'))
  const out = join(folder, 'stdout')
  const err = join(folder, 'stderr')
  // A trial that hangs must end before `runProgram` gives up on systemctl, or the service would keep running.
  const serviceLines = [
    'Type=oneshot',
    'TimeoutStartSec=8min',
    `StandardOutput=file:${out}`,
    `StandardError=file:${err}`,
  ]
  const content = maintainUnitText(job, options, units.secretsFile, serviceLines)
  try {
    writeFiles([{ path, content, publicMode: 0o644 }])
    await systemctl(units, 'daemon-reload')
    const started = await runProgram(['systemctl', ...units.scope, 'start', name])
    const { stdout, stderr } = await readOutput({ stdout: out, stderr: err })
    return { stdout, stderr: `${stderr}${started.stderr}` }
  } finally {
    await runProgram(['systemctl', ...units.scope, 'reset-failed', name])
    for (const each of [path, folder]) await rm(each, { recursive: true, force: true })
  }
}

async function start(units: Units): Promise<void> {
  const timer = `${units.name}.timer`
  await systemctl(units, 'daemon-reload')
  // Failed runs may have used up the start limit. Ignore the exit code: systemd may not have loaded the service yet.
  await runProgram(['systemctl', ...units.scope, 'reset-failed', `${units.name}.service`])
  await systemctl(units, 'enable', timer)
  for (const folder of [units.enabledIn, dirname(units.enabledIn)]) syncPath(folder)
  await systemctl(units, 'restart', timer)
  await systemctl(units, 'is-active', timer)
  await systemctl(units, 'start', '--no-block', `${units.name}.service`)
}

async function remove(units: Units): Promise<void> {
  if (existsSync(units.timer)) await systemctl(units, 'disable', '--now', `${units.name}.timer`)
  await systemctl(units, 'stop', `${units.name}.service`)
  // Ignore the exit code: after a successful run, systemd may have forgotten the service.
  await runProgram(['systemctl', ...units.scope, 'reset-failed', `${units.name}.service`])
  for (const path of [units.timer, units.service]) removePath(path)
  await systemctl(units, 'daemon-reload')
}

function systemctl({ scope }: Units, ...args: string[]): Promise<void> {
  return mustRun(['systemctl', ...scope, ...args])
}
