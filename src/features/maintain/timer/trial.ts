import { DeployError, DeployErrors, exitCode, type ErrorJson } from '#base/errors.ts'
import { ownUser } from '#base/own-user.ts'
import type { RunEvent } from '#engine/events.ts'
import type { MaintainJson } from '../command.ts'
import type { MaintainJob } from './job.ts'
import { runProgram, type Output } from './programs.ts'
import type { Scheduler } from './scheduler.ts'

/**
 * Runs `maintain --dry-run` as the schedule will run it: without a terminal, an agent or the user's variables, and in
 * the scheduler if one is given.
 */
export async function runTrial(job: MaintainJob, scheduler: Scheduler | undefined): Promise<MaintainJson> {
  if (scheduler !== undefined) return outcomeOf(await scheduler.runOnce(job, trialOptions), scheduler)
  const { username } = ownUser()
  const env = { ...job.environment, LOGNAME: username, USER: username }
  return outcomeOf(
    // `detached` starts a new session, which has no terminal to ask for a password.
    await runProgram([...job.words, ...trialOptions], { cwd: job.directory, env, detached: true }),
    scheduler,
  )
}

const trialOptions = ['--dry-run', '--try-signer', '--json']

/**
 * Reads the result from the trial's JSON lines, or throws its error. Problems of the cluster that the result reports do
 * not fail the trial: such a cluster needs its renewals too.
 */
export function outcomeOf(
  { stdout, stderr }: Output,
  scheduler: Pick<Scheduler, 'secretsFile'> | undefined,
): MaintainJson {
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
  const variables = scheduler === undefined ? '' : `, or write NAME=value into ${scheduler.secretsFile} (mode 600)`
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
