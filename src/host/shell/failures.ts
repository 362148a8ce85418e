import { DeployError, exitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import type { Ending } from './process.ts'

/**
 * A command on a host, as the errors in this file describe it when its SSH connection, login shell or sudo fails.
 * `host` is the node's name, `target` is `user@address:port`, and `what` is the purpose of the command.
 */
export interface CommandAttempt {
  host: string
  target: string
  what: string
}

export function connectionLost(attempt: CommandAttempt, cause: Error | undefined, stderr: string): DeployError {
  return new DeployError({
    ...facts(attempt, stderr),
    code: 'connection-lost',
    message: `the connection to ${attempt.target} was lost${cause === undefined ? '' : `: ${cause.message}`}`,
    next: 'see whether the host is up and reachable, then run the same command again to resume',
    cause,
  })
}

export function deadlinePassed(attempt: CommandAttempt, timeoutMs: number, stderr: string): DeployError {
  return new DeployError({
    ...facts(attempt, stderr),
    code: 'command-timeout',
    message: `not finished after ${Math.round(timeoutMs / 1000)} s`,
    next: 'see whether the host is overloaded or its disk hangs, then run the same command again',
  })
}

/** A command has timed out, and so has a second, trivial one on the same connection. */
export function connectionStalled(attempt: CommandAttempt): DeployError {
  return new DeployError({
    ...facts(attempt, ''),
    code: 'connection-lost',
    message: `the connection to ${attempt.target} has stalled: the host answers no command`,
    next: 'see whether the host is up, and whether the network drops large packets (MTU); then run the same command again',
  })
}

export function interrupted(attempt: CommandAttempt, cause: unknown): DeployError {
  if (cause instanceof DeployError) return cause
  return new DeployError({ ...facts(attempt, ''), message: 'interrupted', exitCode: exitCode.interrupted, cause })
}

export function endedEarly(attempt: CommandAttempt, ending: Ending, stderr: string): DeployError {
  const how = ending.kind === 'signal' ? `killed by ${ending.signal}` : 'it ended before its last line'
  // A shell reports a signal to one of its commands with an exit code above 128.
  const hasFailedItself = ending.kind === 'exit' && ending.code <= 128 && stderr.trim() !== ''
  return new DeployError({
    ...facts(attempt, stderr),
    code: 'script-killed',
    message: `the script on the host did not finish: ${how}`,
    next: [
      hasFailedItself
        ? 'fix the cause that the host has answered'
        : 'see whether the host’s journal reports a lack of memory; the host also ends the script after a minute without network',
      'then run the same command again',
    ],
  })
}

export function tooMuchOutput(attempt: CommandAttempt, limitBytes: number): DeployError {
  return new DeployError({ ...facts(attempt, ''), message: `more than ${limitBytes / 2 ** 20} MiB of output` })
}

/** A script's output is divided by marker lines, and one of these lines is incomplete. */
export function marksBroken(attempt: CommandAttempt): DeployError {
  return new DeployError({
    ...facts(attempt, ''),
    code: 'invalid-answer',
    message: 'the host sent an invalid answer',
    next: 'see whether a program on the host changes the output of commands, and whether this is the right host',
  })
}

export function lockLost(attempt: CommandAttempt): DeployError {
  return new DeployError({
    ...facts(attempt, ''),
    code: 'lock-lost',
    message: 'this run no longer holds the lock on the host, so the script changed nothing',
    next: 'run the same command again: the network failed for a minute, or another controller took the lock',
  })
}

export function lockHolderExited(attempt: CommandAttempt, ending: Ending, stderr: string): DeployError {
  if (ending.kind === 'lost') return connectionLost(attempt, ending.error, stderr)
  return new DeployError({
    ...facts(attempt, stderr),
    code: 'lock-lost',
    message: 'the process that held the lock on the host has ended',
    next: 'run the same command again to resume',
  })
}

/** Private data bypasses sudo through a named pipe, because sudo may log its input and output. */
export function noPrivatePipe(attempt: CommandAttempt, stderr: string): DeployError {
  return new DeployError({
    ...facts(attempt, stderr),
    code: 'no-named-pipe',
    message: `${attempt.target} cannot make a named pipe that root can open, so no private data was sent: sudo might record it`,
    next: 'the SSH user needs `mkfifo` (coreutils) and write access to /dev/shm, /tmp or /var/tmp; or log in as root (ssh.user)',
  })
}

/** `isFull`: the file system of the lock's directory has no free block or inode. */
export function lockUnwritable(attempt: CommandAttempt, directory: string, isFull: boolean): DeployError {
  return new DeployError({
    ...facts(attempt, ''),
    code: isFull ? 'disk-full' : 'lock-unwritable',
    message: `the lock cannot be written to ${directory}${isFull ? ', because its file system is full' : ''}`,
    next: isFull
      ? `free space there; to see what takes it: ${suggest`exec --sudo --on ${attempt.host} -- du -xh -d 2 -t 1M /run`}`
      : `see whether it is mounted read-only: ${suggest`exec --on ${attempt.host} -- findmnt -T /run`}`,
  })
}

export function scriptsStuck(attempt: CommandAttempt): DeployError {
  return new DeployError({
    ...facts(attempt, ''),
    code: 'script-stuck',
    message: 'a script of an earlier run still runs on the host and cannot be ended',
    next: 'it probably waits for a disk that hangs: look for state D in `ps -eo pid,stat,args`',
  })
}

/** The login did not start a POSIX shell. */
export function noShell(attempt: CommandAttempt, ending: Ending, output: string): DeployError {
  const code = ending.kind === 'exit' ? ` (exit code ${ending.code})` : ''
  const user = attempt.target.split('@')[0] ?? ''
  return new DeployError({
    ...facts(attempt, output),
    code: 'login-shell-failed',
    message: `the login shell of ${attempt.target} did not run our script${code}`,
    next: /password (change required|has expired)|change your password/i.test(output)
      ? `the password of ${user} has expired: log in by hand once and change it`
      : /account is (currently )?not available/i.test(output)
        ? `the account has no login shell; on the host, as root: usermod -s /bin/sh ${user}`
        : 'the SSH user needs a login shell, `sh` and `head` on its PATH, and no forced command in authorized_keys',
  })
}

/** The shell was started, but did not receive the whole script. */
export function scriptNotRead(attempt: CommandAttempt, output: string): DeployError {
  const user = attempt.target.split('@')[0] ?? ''
  return new DeployError({
    ...facts(attempt, output),
    code: 'script-not-read',
    message: `the shell on ${attempt.target} was started, but could not run our script`,
    next: /permission denied|operation not permitted/i.test(output)
      ? `sudo lets this shell start no other program (noexec); on the host, with visudo, add as the last line: Defaults:${user} !noexec`
      : `a command in the startup files of ${user}’s login shell, such as \`read\` in ~/.bashrc, reads the input: run it only in interactive shells`,
  })
}

/** Nothing came from the login shell until the deadline. */
export function hangingLogin(attempt: CommandAttempt, timeoutMs: number, output: string): DeployError {
  const user = attempt.target.split('@')[0] ?? ''
  return new DeployError({
    ...facts(attempt, output),
    code: 'login-shell-failed',
    message: `the login shell of ${attempt.target} did not run our script within ${Math.round(timeoutMs / 1000)} s`,
    next: [
      `see whether a command in the startup files of ${user}’s login shell waits for input, such as \`read\` in ~/.bashrc: run it only in interactive shells`,
      'or whether the network has stalled, the host is overloaded or its disk hangs',
    ],
  })
}

/** sudo neither started our shell nor refused in time. Most often it is waiting for DNS to resolve its host's name. */
export class SudoHangs extends DeployError {}

export function hangingSudo(attempt: CommandAttempt, timeoutMs: number, output: string): DeployError {
  const name = unresolvedName(output)
  if (name !== undefined) return unresolvedHost(attempt, name, output)
  return new SudoHangs({
    ...facts(attempt, output),
    code: 'sudo-slow',
    message: `sudo did not start our shell within ${Math.round(timeoutMs / 1000)} s`,
    next: slowSudoAdvice(attempt.host, undefined),
  })
}

export function unresolvedHost(attempt: CommandAttempt, name: string, output: string): DeployError {
  return new DeployError({
    ...facts(attempt, output),
    code: 'sudo-slow',
    message: `sudo cannot resolve ${name}, the name of its own host, and waits for DNS`,
    next: slowSudoAdvice(attempt.host, name),
  })
}

/** The name in sudo's message, if sudo could not resolve the name of its own host. */
export function unresolvedName(stderr: string): string | undefined {
  return /unable to resolve host ([^\s:]+)/.exec(stderr)?.[1]
}

/** Advice for a slow sudo. `name` is the host name that sudo could not resolve, if it has said so. */
export function slowSudoAdvice(host: string, name: string | undefined): string[] {
  if (name !== undefined) return [`add ${name} to /etc/hosts on ${host}: echo '127.0.1.1 ${name}' >>/etc/hosts`]
  return [
    `see whether ${host} resolves its own name: getent hosts "$(hostname)"; if not, add the name to /etc/hosts there`,
    'or whether a directory service that sudo asks (LDAP, SSSD) hangs',
  ]
}

function facts({ host, what }: CommandAttempt, answered: string) {
  return { host, tried: what, answered: answered.trim() || undefined }
}
