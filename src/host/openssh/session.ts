import { spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'

import type { CommandAttempt } from '../shell/failures.ts'
import type { Ending, Process } from '../shell/process.ts'
import { refused } from '../ssh2/channel.ts'
import type { Master } from './master.ts'

/** Starts a command in its own `ssh` process, which uses the existing connection and never opens a new one. */
export function openSshProcess(master: Master, command: string, attempt: CommandAttempt): Process {
  // Keep ssh's own messages out of the command's output
  const log = join(master.folder.path, `message-${randomBytes(8).toString('hex')}`)
  const words = ['-F', master.folder.sessionConfig, '-E', log, '--', master.alias, command]
  const child = spawn('ssh', words, { detached: true, stdio: 'pipe' })
  child.stdin.on('error', () => {})
  const { promise, resolve } = Promise.withResolvers<Ending>()
  child.once('error', (error) => resolve({ kind: 'lost', error }))
  child.once('close', (code) => void classifyExit(master, attempt, code, log).then(resolve))
  const end = (): void => {
    child.kill()
    for (const stream of [child.stdin, child.stdout, child.stderr]) stream.destroy()
  }
  return {
    stdin: child.stdin,
    stdout: child.stdout,
    stderr: child.stderr,
    ended: promise,
    // ssh already reads its stdin only as fast as the connection allows
    uplink: async () => {},
    close: end,
    kill: end,
  }
}

/** Exit code 255 has three possible causes: the command itself, a session that was not opened, or a lost connection. */
async function classifyExit(
  master: Master,
  attempt: CommandAttempt,
  code: number | null,
  log: string,
): Promise<Ending> {
  // If ssh has logged no message of its own, the code is the command's.
  const message = code === 255 ? (await readFile(log, 'utf8').catch(() => '')).trim() : ''
  await rm(log, { force: true })
  if (code !== null && code !== 255) return { kind: 'exit', code }
  const lost = await Promise.race([master.ended.then((error): Ending => ({ kind: 'lost', error })), shortDelay()])
  if (lost !== undefined) return lost
  if (code === null) return { kind: 'lost', error: undefined }
  return message === ''
    ? { kind: 'exit', code }
    : { kind: 'lost', error: refused(attempt, new Error(firstLine(message))) }
}

function firstLine(text: string): string {
  return text.split(/\r?\n/, 1)[0] ?? ''
}

/** After a lost connection, its sessions often end a moment before the connection itself. */
async function shortDelay(): Promise<undefined> {
  await new Promise((resolve) => setTimeout(resolve, 200))
}
