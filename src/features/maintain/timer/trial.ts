import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'

import { writeFiles } from '#base/durable-files.ts'
import { DeployError, DeployErrors, exitCode, type ErrorJson } from '#base/errors.ts'
import { ownUser } from '#base/own-user.ts'
import type { RunEvent } from '#engine/events.ts'
import type { MaintainJson } from '../command.ts'
import { unitText, type Job } from './job.ts'
import { runProgram, type Ended } from './programs.ts'
import { systemctl, type Units } from './systemd.ts'

/**
 * Runs `maintain --dry-run` as the schedule will run it: without a terminal, an agent or the user's variables, and in
 * systemd if `units` is given.
 */
export async function runTrial(job: Job, units: Units | undefined): Promise<MaintainJson> {
  if (units !== undefined) return outcomeOf(await inSystemd(job, units), units)
  const { username } = ownUser()
  const env = { ...job.environment, LOGNAME: username, USER: username }
  return outcomeOf(
    await runProgram([...job.words, ...trialOptions], { cwd: job.directory, env, detached: true }),
    units,
  )
}

const trialOptions = ['--dry-run', '--try-signer', '--json']

/** Starts a temporary copy of the service. `systemd-run` would need a D-Bus of the user, which many servers lack. */
async function inSystemd(job: Job, units: Units): Promise<Output> {
  const name = `${units.name}-trial-${process.pid}.service`
  const path = join(units.temporaryFolder, name)
  const folder = await mkdtemp(join(units.runtime, 'etcd-deploy-trial-'))
  const [out, err] = [join(folder, 'stdout'), join(folder, 'stderr')]
  // A trial that hangs must end before `runProgram` gives up on systemctl, or it would stay.
  const own = ['Type=oneshot', 'TimeoutStartSec=8min', `StandardOutput=file:${out}`, `StandardError=file:${err}`]
  const content = unitText(job, trialOptions, units.secretsFile, own)
  try {
    writeFiles([{ path, content, mode: 0o644 }])
    await systemctl(units, 'daemon-reload')
    const started = await runProgram(['systemctl', ...units.scope, 'start', name])
    const [stdout = '', stderr = ''] = await Promise.all(
      [out, err].map((file) => readFile(file, 'utf8').catch(() => '')),
    )
    return { stdout, stderr: `${stderr}${started.stderr}` }
  } finally {
    await runProgram(['systemctl', ...units.scope, 'reset-failed', name])
    for (const each of [path, folder]) await rm(each, { recursive: true, force: true })
  }
}

type Output = Omit<Ended, 'code'>

/** Findings do not fail the trial: a cluster with problems needs its renewals too. */
export function outcomeOf({ stdout, stderr }: Output, units: Pick<Units, 'secretsFile'> | undefined): MaintainJson {
  const lines = stdout.split('\n').flatMap(parsed)
  const error = lines.find((line) => line.type === 'error')?.error
  const result = lines.find((line) => line.type === 'maintain')
  if (error === undefined && result !== undefined) return result
  const unknown: ErrorJson = {
    code: 'failed',
    message: 'the trial has ended without a result',
    answered: stderr.trim(),
    exitCode: exitCode.failed,
  }
  const variables = units === undefined ? '' : `, or write NAME=value into ${units.secretsFile} (mode 600)`
  const advice = new DeployError({
    code: 'maintain-trial-failed',
    message: 'a schedule has no terminal, no SSH agent, and none of the variables of your shell',
    next: [
      `name an SSH key in ssh.key, and read each secret with { file: PATH }${variables}`,
      'then run the same command again',
    ],
    exitCode: exitCode.refused,
  })
  const causes = (error?.problems ?? [error ?? unknown]).map((each) => new DeployError(each))
  throw new DeployErrors('the trial run has failed, so nothing was installed', [...causes, advice])
}

function parsed(line: string): (RunEvent | MaintainJson)[] {
  try {
    return line.startsWith('{') ? [JSON.parse(line) as RunEvent | MaintainJson] : []
  } catch {
    return []
  }
}
