import { spawn } from 'node:child_process'

import type { RunOptions } from '#host/host.ts'
import type { Ending } from '#host/shell/process.ts'
import type { RootShell } from '#host/shell/shell.ts'
import { rootShell } from '#host/shell/sudo/beside.ts'
import { isInstalled } from '../../installed.ts'
import type { RecordingSudo } from './recording-sudo.ts'

/** The installed POSIX shells that hosts can have as /bin/sh. */
export const interpreters = ['dash', 'bash'].filter((name) => isInstalled(name))

export interface LocalLogin {
  interpreter?: string
  /** The output of the login shell before the script. */
  profile?: string
  /** How to become root. Not set if the SSH user is root. */
  sudo?: RecordingSudo
}

/** Runs the same scripts as on hosts, but in a local shell. */
export function localShell({ interpreter = 'sh', profile = ':', sudo }: LocalLogin = {}): RootShell {
  return {
    host: 'here',
    target: 'me@here:0',
    cost: { commands: 0, bytesSent: 0, bytesReceived: 0 },
    usesSudo: sudo !== undefined,
    async launch(_attempt, _limit, beside) {
      const { command, relay } = rootShell({ kind: sudo === undefined ? 'none' : 'sudo' }, 'token', beside, false)
      const line = `${profile}\n${command.replace('exec /bin/sh', `exec ${interpreter}`)}`
      const PATH = sudo === undefined ? process.env['PATH'] : `${sudo.folder}:${process.env['PATH']}`
      // Like sshd: the command has its own session, and a closed connection only closes its stdin
      const child = spawn('sh', ['-c', line], { detached: true, env: { ...process.env, PATH } })
      if (relay !== undefined) child.stdin.write(relay)
      child.stdin.on('error', () => {})
      const { promise: ended, resolve } = Promise.withResolvers<Ending>()
      child.on('close', (code, signal) =>
        resolve(signal === null ? { kind: 'exit', code: code ?? 0 } : { kind: 'signal', signal }),
      )
      const close = (): void => {
        child.stdin.destroy()
        child.stdout.destroy()
        child.stderr.destroy()
      }
      return {
        stdin: child.stdin,
        stdout: child.stdout,
        stderr: child.stderr,
        ended,
        uplink: async () => {},
        close,
        kill: close,
      }
    },
  }
}

export function runOptions(more: Partial<RunOptions> = {}): RunOptions {
  return { what: 'test', signal: new AbortController().signal, timeoutMs: 100_000, ...more }
}
