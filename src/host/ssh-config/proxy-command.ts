import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { Duplex, type Readable, type Writable } from 'node:stream'

import { DeployError, exitCode } from '#base/errors.ts'
import type { SshTarget } from '#inventory/model.ts'
import { tail } from '../shell/tail.ts'
import type { SshdConnection } from './reach.ts'
import { expandTokens } from './tokens.ts'

/** Connects through the ProxyCommand of the OpenSSH configuration. */
export async function throughCommand(
  name: string,
  target: SshTarget,
  command: string,
  signal: AbortSignal,
): Promise<SshdConnection> {
  const { host, user } = target
  // Host name and user are inserted into a shell command, so they must not contain another command
  if (![host, user].every(isPlainWord)) throw unsafe(name, target)
  const expanded = expandTokens(command, target)
  const words = ['-c', withLifeline, 'sh', process.env['SHELL'] ?? '/bin/sh', `exec ${expanded}`]
  // `detached` protects the command from Ctrl-C: the connection may still be needed to end a process on the host
  const child = spawn('/bin/sh', words, { signal, killSignal: 'SIGTERM', detached: true, stdio: Array(4).fill('pipe') })
  // The lifeline is a fourth pipe, which carries no data. Closing it ends the command (see `withLifeline`).
  const [stdin, stdout, stderr, lifeline] = child.stdio as unknown as [Writable, Readable, Readable, Duplex]
  const errors = tail(4096)
  stderr.on('data', (chunk: Buffer) => errors.add(chunk))
  const ended = new Promise<{ isMissing: boolean; text: string }>((resolve) => {
    child.once('error', (error) => resolve({ isMissing: true, text: error.message }))
    // A shell exits with 126 or 127 if it cannot execute or find the command.
    child.once('close', (code) => resolve({ isMissing: code === 126 || code === 127, text: `exit code ${code}` }))
  })
  for (const stream of [stdin, lifeline]) stream.on('error', () => {})
  // @ts-expect-error -- @types/node lacks this documented form, with the streams of Node.
  const socket = Duplex.from({ readable: stdout, writable: stdin })
  socket.on('error', () => {})
  socket.once('close', () => lifeline.destroy())
  child.once('exit', () => lifeline.destroy())
  try {
    // sshd sends the first line. If nothing arrives and the command ends, it could not be run
    await Promise.race([once(stdout, 'readable', { signal }).catch(() => signal.throwIfAborted()), ended])
    const ending = stdout.readableLength === 0 ? await ended : { isMissing: false, text: '' }
    if (ending.isMissing) throw failed(name, expanded, ending.text, errors.text())
  } catch (error) {
    socket.destroy()
    throw signal.aborted ? signal.reason : error
  }
  return { socket, stderr: () => errors.text().trim() }
}

/** Whether the word has no special meaning in a shell command. */
export function isPlainWord(word: string): boolean {
  return /^[\w.:@%][\w.:@%+-]*$/.test(word)
}

/** Ends the command and its children when descriptor 3 is closed, which also happens if this process is killed. */
const withLifeline = '(read -r _; kill -s TERM 0) <&3 3<&- >/dev/null 2>&1 & exec 3<&-; exec "$1" -c "$2"'

function unsafe(name: string, { host, user }: SshTarget): DeployError {
  return new DeployError({
    host: name,
    message: 'ProxyCommand was not run: the host name or user has characters that are unsafe in a shell command',
    tried: `ProxyCommand for ${JSON.stringify(user)} at ${JSON.stringify(host)}`,
    next: 'use only letters, digits and . _ - : in ssh.host, ssh.user and the OpenSSH configuration',
    exitCode: exitCode.usage,
  })
}

function failed(name: string, command: string, how: string, errors: string): DeployError {
  return new DeployError({
    host: name,
    message: 'the ProxyCommand of the OpenSSH configuration cannot be run',
    tried: command,
    answered: [errors.trim(), how].filter((part) => part !== '').join('\n'),
    next: 'run the command by hand: it must print "SSH-2.0-…"; or set ssh.jump in the inventory, which overrides ProxyCommand',
  })
}
