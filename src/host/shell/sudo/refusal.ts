import { DeployError, type Headline } from '#base/errors.ts'
import type { CommandAttempt } from '../failures.ts'
import type { Ending } from '../process.ts'

/**
 * sudo has asked for a password. sudo also asks if no rule allows a root shell, so the caller must read sudo's list of
 * rules to find the cause.
 */
export class PasswordWanted extends DeployError {}

/** The line for sudoers. In all advice here, `USER` is replaced by the name of the SSH user. */
const sudoersLine = 'USER ALL=(ALL) NOPASSWD: ALL'

/** Returns the error if sudo did not start our shell. sudo's output selects the message and the advice. */
export function sudoRefusal(attempt: CommandAttempt, ending: Ending, output: string): DeployError {
  const user = attempt.target.split('@')[0] ?? ''
  const isSudoMissing = ending.kind === 'exit' && ending.code === 127
  const { code, message, next }: Refusal = isSudoMissing
    ? {
        message: 'sudo was not found on the host',
        next: 'install sudo on the host (or correct the PATH of the SSH user), or log in as root (ssh.user)',
      }
    : (knownRefusals.find(({ pattern }) => pattern.test(output)) ?? {
        message: 'sudo did not start our shell',
        next: 'try by hand: sudo -n true',
      })
  return new (asksForPassword.test(output) ? PasswordWanted : DeployError)({
    host: attempt.host,
    tried: `sudo as ${user}, to ${attempt.what}`,
    code,
    message,
    next: next.replaceAll('USER', user),
    answered: output || undefined,
  })
}

/** The last text is from sudo-rs. */
const asksForPassword = /a password is required|no password was provided|authentication is required/

type Refusal = Headline & { next: string }

const knownRefusals: (Refusal & { pattern: RegExp })[] = [
  {
    pattern: /must have a tty|tty to run sudo/,
    code: 'sudo-needs-terminal',
    message: 'sudo requires a terminal (requiretty)',
    next: 'on the host, with visudo, add as the last line: Defaults:USER !requiretty',
  },
  {
    pattern: asksForPassword,
    code: 'sudo-password-needed',
    message: 'sudo asks for a password',
    next: `if USER may use sudo with a password: set ssh.sudo.password; otherwise add this as the last line with visudo on the host: ${sudoersLine}`,
  },
  {
    // The last text is from sudo-rs
    pattern: /not in the sudoers|may not run sudo|not allowed to run sudo|afraid I can.t do that/,
    code: 'sudo-not-allowed',
    message: 'the user is not in sudoers',
    next: `add the user to the group \`sudo\` or \`wheel\`, or add this as the last line with visudo on the host: ${sudoersLine}`,
  },
  {
    pattern: /not allowed to execute/,
    code: 'sudo-not-allowed',
    message: 'sudoers does not let the user run a shell as root',
    next: `add this as the last line with visudo on the host: ${sudoersLine}`,
  },
  {
    // The last text is from sudo-rs
    pattern: /incorrect password|Sorry, try again|incorrect authentication attempt/,
    code: 'sudo-password-wrong',
    message: 'sudo refused the password',
    next: 'correct ssh.sudo.password',
  },
]

/**
 * Returns a more exact error if sudoers allows the user only single commands. `rules` is the output of `sudo -n -l`,
 * which sudo prints without a password if one of the rules has NOPASSWD.
 */
export function explainedBySudoRules(error: PasswordWanted, user: string, rules: string): DeployError {
  const [, allowed] = /may run the following commands[^\n]*\n([^]*)/.exec(rules) ?? []
  if (allowed === undefined) return error
  return new DeployError({
    code: 'sudo-not-allowed',
    message: `sudoers does not let ${user} run a shell as root, but only single commands`,
    host: error.host,
    tried: error.tried,
    answered: allowed.trim(),
    next: `add this as the last line with visudo on the host: ${sudoersLine.replace('USER', user)}`,
  })
}

/**
 * The error for a password that sudo has refused. `account` is the user whose password sudo has asked for, if known.
 */
export function wrongPassword(attempt: CommandAttempt, output: string, account: string | undefined): DeployError {
  const [user = ''] = attempt.target.split('@')
  const isOtherAccount = account !== undefined && account !== user && /^[\w.-]+$/.test(account)
  return new DeployError({
    host: attempt.host,
    tried: `sudo as ${user}, once`,
    code: isOtherAccount ? 'sudo-other-password' : 'sudo-password-wrong',
    message: isOtherAccount ? `sudo wants the password of ${account}, not of ${user}` : 'sudo refused the password',
    answered: output.trim(),
    next: isOtherAccount
      ? [
          `add this as the last line with visudo on the host: Defaults:${user} !targetpw, !rootpw, !runaspw`,
          `or set ssh.sudo.password to the password of ${account}`,
        ]
      : 'correct ssh.sudo.password; it was not tried a second time',
  })
}
