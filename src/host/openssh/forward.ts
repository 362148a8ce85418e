import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process'
import { Duplex, Writable } from 'node:stream'

import { tail } from '../shell/tail.ts'
import { forwardingRefusal } from '../ssh2/forward.ts'
import { unlessAborted } from '../unless-aborted.ts'
import type { Master } from './master.ts'
import { refusedByHost } from './proxy.ts'

/** Opens a TCP connection through the sshd of a logged-in host. */
export async function forwardOver(master: Master, address: string, port: number, signal: AbortSignal): Promise<Duplex> {
  const logOffset = (await master.messages()).length
  signal.throwIfAborted()
  // ssh reports the connection only in its debug output
  const words = [
    '-F',
    master.folder.sessionConfig,
    '-o',
    'LogLevel=DEBUG1',
    '-W',
    `[${address}]:${port}`,
    '--',
    master.alias,
  ]
  const child = spawn('ssh', words, { detached: true, stdio: 'pipe' })
  child.stdin.on('error', () => {})
  const debugOutput = tail(4096)
  const { promise: connected, resolve, reject } = Promise.withResolvers<boolean>()
  child.stderr.on('data', (chunk: Buffer) => {
    debugOutput.add(chunk)
    if (/master session id: \d+/.test(debugOutput.text())) resolve(true)
  })
  child.once('error', reject)
  child.once('exit', () => resolve(false))
  try {
    if (await unlessAborted(connected, signal)) return duplexOf(child)
    const lastMessage = debugOutput
      .text()
      .split(/\r?\n/)
      .findLast((line) => line !== '' && !line.startsWith('debug1:'))
    throw (
      (await refusedByHost(master, logOffset, address, port)) ??
      forwardingRefusal(new Error(lastMessage ?? 'ssh has ended'), address, port, master.target.host)
    )
  } catch (error) {
    child.kill()
    throw error
  }
}

/**
 * Wraps the stdin and stdout of `ssh -W` in a socket. Node.js closes a child's stdin as soon as the child exits. That
 * must not end the socket, or an answer that the server sent just before closing would be lost.
 */
export function duplexOf(child: ChildProcessWithoutNullStreams): Duplex {
  const writable = new Writable({
    write: (chunk: Buffer, _, done) => void child.stdin.write(chunk, () => done()),
    final: (done) => {
      child.stdin.end()
      done()
    },
  })
  // @ts-expect-error -- @types/node lacks this documented form, with the streams of Node.
  const socket = Duplex.from({ readable: child.stdout, writable })
  socket.allowHalfOpen = false
  socket.on('error', () => {})
  socket.once('close', () => child.kill())
  return socket
}
