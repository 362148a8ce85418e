import { shellFile } from '#base/shell-file.ts'
import { loginLine, readingShell, remoteCommand, sudoCommand, type Escalation } from '../command.ts'

/**
 * sudo may record its input and output (`log_input`, `log_output`), also on a central server. So private content goes
 * through a named pipe between the shell of the SSH user and that of root: the files that a script installs, or the
 * script's stdout.
 */
export type SudoBypass = 'files' | 'output'

/**
 * Returns the command that starts a shell as root. If private content must bypass sudo, the command starts a shell of
 * the SSH user instead, and `relay` is the script to send to it first, which then runs sudo.
 *
 * Root's shell can print a "ready line" with `token` once it has started. `waitsUntilReady` says that the caller waits
 * for this line before it sends root's script.
 */
export function rootShell(
  escalation: Escalation,
  token: string,
  beside: SudoBypass | undefined,
  waitsUntilReady: boolean,
): { command: string; relay?: Buffer } {
  if (beside === undefined || escalation.kind === 'none') return { command: remoteCommand(escalation, token) }
  // With 'output', root's stdout bypasses sudo and could overtake the ready line. Print that line only if it is
  // awaited.
  const announces = beside === 'files' || waitsUntilReady || escalation.kind === 'sudo-password'
  return {
    command: `exec ${readingShell(undefined)}`,
    relay: composeRelay(escalation, token, announces, beside),
  }
}

/**
 * The script for the shell of the SSH user, after a line with its length. It starts sudo and reads frames from stdin:
 * the password, if sudo asks for it, and the script for root. The content of files follows.
 */
function composeRelay(
  escalation: Exclude<Escalation, { kind: 'none' }>,
  token: string,
  announces: boolean,
  beside: SudoBypass,
): Buffer {
  const text = Buffer.from(
    relay
      .replace('LOGIN', loginLine(token))
      .replaceAll('TOKEN', token)
      .replaceAll('BESIDE', beside)
      .replace('SUDO', () => sudoCommand(escalation, token, announces)),
  )
  return Buffer.concat([Buffer.from(`${text.length}\n`), text])
}

/** A password line for sudo. */
export function passwordFrame(line: string): Buffer {
  return Buffer.from(`password ${Buffer.byteLength(line)}\n${line}`)
}

/** The script for root, which begins with a line with its length. */
export function scriptFrame(script: Buffer): Buffer {
  return Buffer.concat([Buffer.from('script '), script])
}

/** Opens the named pipe at the beginning of root's script. The relay has set `ed_pipe`. */
export const takePipe: Record<SudoBypass, string> = {
  files: takePipeAs('exec 4<>"$ed_pipe" 3<"$ed_pipe" 4<&- </dev/null'),
  // After the line `taken`, the relay knows that the pipe has a writer, and reads until that writer closes it.
  output: takePipeAs('exec 4<>"$ed_pipe" 3</dev/null </dev/null >"$ed_pipe" 4<&-; echo taken'),
}

function takePipeAs(open: string): string {
  return shellFile(import.meta.url, '../take-pipe.sh').replace('OPEN', () => open)
}

const relay = shellFile(import.meta.url, '../relay.sh')
