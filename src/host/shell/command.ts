import type { Secret } from '#base/secret.ts'
import type { Turn } from '../auth/first-tries.ts'

/** How the SSH user becomes root. */
export type Escalation =
  | { kind: 'none' }
  | { kind: 'sudo' }
  | {
      kind: 'sudo-password'
      password: Secret
      /** Waits while another host tries the same password for the first time, then says whether to try it here. */
      turn: () => Promise<Turn>
      /** Returns the host that has refused this password, if the password must not be tried here. */
      refusedAt: () => string | undefined
    }

/**
 * The command that starts a root shell. It goes to the login shell, which may be bash, dash, zsh, fish or csh: the text
 * between single quotes has no character that is special in any of them. The script follows on stdin after a line with
 * its length, because `read` in dash reads single bytes. `token` is random, and tells our own lines from other output.
 */
export function remoteCommand(escalation: Escalation, token: string): string {
  if (escalation.kind === 'none') return `exec ${readingShell(token)}`
  return `echo ${loginLine(token)}; exec ${sudoCommand(escalation, token)}`
}

/** Starts a root shell that reads a script from stdin. With `announces`, the shell first prints `readyLine`. */
export function sudoCommand(
  escalation: Exclude<Escalation, { kind: 'none' }>,
  token: string,
  announces = true,
): string {
  const asking = escalation.kind === 'sudo-password' ? `-S -p ${passwordPrompt(token)}` : '-n'
  // If sudo is missing, env always exits with code 127; for `exec`, the code depends on the shell
  return `/usr/bin/env LC_ALL=C sudo ${asking} ${readingShell(announces ? token : undefined)}`
}

/** The command for a shell that reads a script from stdin. With a `token`, the shell first prints `readyLine`. */
export function readingShell(token: string | undefined): string {
  const announced = token === undefined ? '' : `echo ${readyLine(token)}; `
  return `/bin/sh -c '${announced}PATH=$PATH:/usr/bin:/bin; IFS= read -r n && s=$(head -c "$n") && eval "$s"'`
}

/**
 * sudo's prompt. The password is sent only after it, because with NOPASSWD the shell would run the password as a
 * command. sudo replaces `%p` by the account whose password it wants.
 */
export function passwordPrompt(token: string): string {
  return `password-${token}-%p:`
}

/** Matches the prompt as sudo prints it. */
export const printedPrompt = /password-[0-9a-z]+-([^:\n]*):/

/** The shell prints this line when it is ready for a script. */
export function readyLine(token: string): string {
  return `ready-${token}`
}

/** The login shell prints this line before it starts sudo. */
export function loginLine(token: string): string {
  return `login-${token}`
}
