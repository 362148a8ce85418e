import type { DeployError } from '#base/errors.ts'
import { printedPrompt } from './command.ts'
import {
  deadlinePassed,
  hangingLogin,
  hangingSudo,
  noShell,
  slowSudoAdvice,
  scriptNotRead,
  unresolvedName,
  type CommandAttempt,
} from './failures.ts'
import type { Ending, Process } from './process.ts'
import type { Warning } from './shell.ts'
import { sudoRefusal } from './sudo/refusal.ts'
import { tail } from './tail.ts'

/** Records a command's output before our script begins, which shows whether the login shell or sudo has failed. */
export interface Startup {
  /** Records the output of the process. To be called again by every function that reads it. */
  listen(process: Process): void
  /** Ends the recording. */
  begin(): void
  hasBegun(): boolean
  /** Returns a warning if sudo took long to start our shell. `stderr`: that of the whole command. */
  delay(host: string, stderr: string): Warning | undefined
  /** Returns the error for a command that ended before our script began. */
  failure(attempt: CommandAttempt, ending: Ending): DeployError
  /** Returns the error for a command whose script had not begun at the deadline. */
  timeout(attempt: CommandAttempt, timeoutMs: number): DeployError
}

const limitBytes = 4 * 1024
/** The first DNS server that does not answer costs 5 s. */
const slowMs = 4500

/**
 * Tells the phases of the start apart by two lines on stdout: the login shell prints `login-TOKEN` before it runs sudo,
 * and the shell that reads our script prints `ready-TOKEN`.
 */
export function startup(): Startup {
  const stdout = tail(limitBytes)
  const stderr = tail(limitBytes)
  let recordedProcess: Process | undefined
  let hasBegun = false
  let inSudoSinceMs: number | undefined
  let sudoMs: number | undefined
  /** The recorded output without our own lines and prompt. */
  const output = (): string =>
    `${stdout.text().replaceAll(/(login|ready)-[0-9a-z]+\n/g, '')}\n${stderr.text().replace(printedPrompt, '')}`.trim()
  const hasSudoPrompted = (): boolean => printedPrompt.test(stderr.text())
  const isReady = (): boolean => /ready-[0-9a-z]+$/m.test(stdout.text())
  const isInSudo = (): boolean => !isReady() && (/login-[0-9a-z]+$/m.test(stdout.text()) || hasSudoPrompted())
  return {
    listen(process) {
      if (recordedProcess === process) return
      recordedProcess = process
      process.stdout.on('data', (chunk: Buffer) => {
        if (hasBegun) return
        stdout.add(chunk)
        if (sudoMs !== undefined) return
        if (isInSudo()) inSudoSinceMs ??= performance.now()
        else if (isReady()) sudoMs = performance.now() - (inSudoSinceMs ?? performance.now())
      })
      process.stderr.on('data', (chunk: Buffer) => hasBegun || stderr.add(chunk))
    },
    begin: () => void (hasBegun = true),
    hasBegun: () => hasBegun,
    delay(host, commandStderr) {
      const name = unresolvedName(commandStderr)
      // If sudo asked for a password, the delay may come from waiting for another host to try that password first.
      const isSlow = sudoMs !== undefined && sudoMs > slowMs && (name !== undefined || !hasSudoPrompted())
      if (!isSlow) return undefined
      return {
        host,
        code: 'sudo-slow',
        message:
          name === undefined
            ? 'sudo takes several seconds to start a command'
            : `sudo cannot resolve ${name}, the name of its own host, so each command waits for DNS`,
        next: slowSudoAdvice(host, name),
      }
    },
    failure(attempt, ending) {
      if (isReady()) return scriptNotRead(attempt, output())
      return isInSudo() ? sudoRefusal(attempt, ending, output()) : noShell(attempt, ending, output())
    },
    timeout(attempt, timeoutMs) {
      if (isInSudo()) return hangingSudo(attempt, timeoutMs, output())
      if (!isReady()) return hangingLogin(attempt, timeoutMs, output())
      return output() === '' ? deadlinePassed(attempt, timeoutMs, '') : scriptNotRead(attempt, output())
    },
  }
}
