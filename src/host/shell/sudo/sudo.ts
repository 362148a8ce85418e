import { DeployError } from '#base/errors.ts'
import type { PasswordOutcome, Turn } from '../../auth/first-tries.ts'
import { printedPrompt, type Escalation } from '../command.ts'
import type { CommandAttempt } from '../failures.ts'
import type { Limit } from '../limit.ts'
import type { Process } from '../process.ts'
import { untilReady } from '../ready.ts'
import { passwordFrame, type SudoBypass } from './beside.ts'
import { wrongPassword } from './refusal.ts'

type SudoPassword = Extract<Escalation, { kind: 'sudo-password' }>

/** Throws if the password was already refused. sudo must not start then: it counts an unanswered prompt as failed. */
export function throwIfPasswordRefused({ refusedAt }: SudoPassword, attempt: CommandAttempt): void {
  const refusingHost = refusedAt()
  if (refusingHost !== undefined) throw refusedBefore(attempt, refusingHost)
}

/**
 * Answers sudo's prompt once. Resolves when root's shell is ready for a script. Hosts that share a password take turns
 * until one has accepted it, so that a wrong one cannot lock the account. With `beside`, a relay script sits before
 * sudo, and needs the password in a frame.
 */
export async function answerSudoPrompt(
  process: Process,
  { password, turn: takeTurn }: Pick<SudoPassword, 'password' | 'turn'>,
  token: string,
  attempt: CommandAttempt,
  limit: Pick<Limit, 'signal' | 'whileWaiting' | 'startup'>,
  beside?: SudoBypass,
): Promise<void> {
  const { promise: refused, reject } = Promise.withResolvers<never>()
  let stderr = ''
  let wasAsked = false
  let wasAskedAgain = false
  let hasSudoExited = false
  let hasStoppedWaiting = false
  let turn: Turn | undefined
  const endTurn = (outcome: PasswordOutcome): void => {
    if (turn?.kind === 'try') turn.end(outcome)
  }
  const sendPassword = async (): Promise<void> => {
    turn = await limit.whileWaiting(takeTurn)
    if (turn.kind === 'refused') reject(refusedBefore(attempt, turn.at))
    // The command ended while it waited for its turn, so the password was not tried
    else if (hasStoppedWaiting) endTurn('unknown')
    else {
      const line = `${password.reveal()}\n`
      process.stdin.write(beside === undefined ? line : passwordFrame(line))
    }
  }
  const onStderr = (chunk: Buffer): void => {
    stderr = (stderr + chunk.toString()).slice(-4096)
    const prompt = printedPrompt.exec(stderr)
    if (prompt === null) return
    stderr = stderr.replace(printedPrompt, '')
    // A second prompt means that the password was wrong. Another attempt could lock the account
    if (wasAsked) {
      wasAskedAgain = true
      return reject(wrongPassword(attempt, stderr, prompt[1]))
    }
    wasAsked = true
    void sendPassword()
  }
  process.stderr.on('data', onStderr)
  void process.ended.then(({ kind }) => (hasSudoExited = kind !== 'lost'))
  try {
    await Promise.race([untilReady(process, token, attempt, limit), refused])
    endTurn('right')
  } catch (error) {
    process.kill()
    // If sudo ended, treat the password as wrong in any case, so that it is not tried on all hosts
    endTurn(hasSudoExited || wasAskedAgain ? 'wrong' : 'unknown')
    throw error
  } finally {
    hasStoppedWaiting = true
    process.stderr.off('data', onStderr)
  }
}

function refusedBefore(attempt: CommandAttempt, refusingHost: string): DeployError {
  const again = refusingHost === attempt.host
  return new DeployError({
    host: attempt.host,
    tried: `sudo as ${attempt.target.split('@')[0]}, to ${attempt.what}`,
    message: `the sudo password was not tried ${again ? 'again' : 'here'}, because ${again ? 'it was refused' : `${refusingHost} refused it`}`,
    next: again
      ? 'correct the password and run the command again: repeated wrong passwords lock the account'
      : `correct the password for ${refusingHost} first: a wrong password on all hosts would lock the account`,
  })
}
