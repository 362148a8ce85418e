import { once } from 'node:events'
import type { Duplex } from 'node:stream'

import type { ClientChannel } from 'ssh2'

import { DeployError } from '#base/errors.ts'
import type { Attempt } from '../shell/failures.ts'
import { connectionLost } from '../shell/failures.ts'
import type { Ending, Process } from '../shell/process.ts'
import type { Client } from './client.ts'
import { startCommand } from './internals.ts'
import { paceIfNear } from './pace.ts'
import type { Sessions } from './sessions.ts'

/** Starts a command in its own session. If sshd allows no more sessions at the moment, waits for another one to end. */
export async function openChannel(
  client: Client,
  command: string,
  attempt: Attempt,
  signal: AbortSignal,
): Promise<Process> {
  return retryWhileBusy(client.sessions, () => openOnce(client, command, attempt), signal)
}

/** Tries again while another session may end soon. */
export async function retryWhileBusy(
  sessions: Sessions,
  open: () => Promise<Process>,
  signal: AbortSignal,
): Promise<Process> {
  for (;;) {
    signal.throwIfAborted()
    try {
      return await open()
    } catch (error) {
      if (!(error instanceof SessionRefused)) throw error
      sessions.spare?.()
      if (!(await sessions.maySucceedSoon())) throw error
    }
  }
}

/** Starts a command, unless sshd allows no more sessions at the moment. */
export async function openOnce(client: Client, command: string, attempt: Attempt): Promise<Process> {
  const lost = client.ended.then((error) => connectionLost(attempt, error, ''))
  try {
    const session = await Promise.race([client.next.take(), lost])
    if (session instanceof Error) throw session
    const process = start(session, client, command, attempt)
    client.next.open()
    return process
  } catch (error) {
    throw (await Promise.race([lost, soon()])) ?? refused(attempt, error as Error)
  }
}

function start(channel: ClientChannel, client: Client, command: string, attempt: Attempt): Process {
  channel.on('error', () => {})
  client.sessions.begin()
  channel.once('close', () => client.sessions.end())
  let refusal: Error | undefined
  const ended = ending(channel, client, () => refusal)
  startCommand(client.ssh, channel, command, () => {
    refusal = refused(attempt, new Error('the command could not be started'))
    channel.destroy()
  })
  return {
    stdin: channel,
    stdout: channel,
    stderr: channel.stderr,
    ended,
    uplink: () => drained(client.socket),
    expectSlowReading: () => void paceIfNear(client.ssh, channel),
    close: () => void channel.destroy(),
    kill: () => {
      channel.signal('KILL')
      channel.destroy()
    },
  }
}

function ending(channel: ClientChannel, client: Client, refusal: () => Error | undefined): Promise<Ending> {
  const { promise, resolve } = Promise.withResolvers<Ending>()
  let exit: Ending | undefined
  channel.on('exit', (code: number | null, signal?: string) => {
    exit = code === null ? { kind: 'signal', signal: signal ?? 'a signal' } : { kind: 'exit', code }
    // A background process of the command may keep the channel open. The timer must not delay the end of the program.
    setTimeout(() => exit && resolve(exit), soonMs).unref()
  })
  channel.on('close', () => {
    if (exit !== undefined) return resolve(exit)
    void Promise.race([client.ended, soon()]).then((error) => resolve({ kind: 'lost', error: error ?? refusal() }))
  })
  void client.ended.then((error) => resolve(exit ?? { kind: 'lost', error }))
  return promise
}

async function drained(socket: Duplex): Promise<void> {
  if (!socket.writableNeedDrain) return
  const closed = new AbortController()
  try {
    await Promise.race([
      once(socket, 'drain', { signal: closed.signal }),
      once(socket, 'close', { signal: closed.signal }),
    ])
  } finally {
    closed.abort()
  }
}

/** After a lost connection, its channels often end a moment before the connection itself. */
async function soon(): Promise<undefined> {
  await new Promise((resolve) => setTimeout(resolve, soonMs))
}

const soonMs = 100

/** sshd refused to open another session on this connection. */
export class SessionRefused extends DeployError {}

export function refused(attempt: Attempt, cause: Error): SessionRefused {
  return new SessionRefused({
    host: attempt.host,
    tried: attempt.what,
    code: 'ssh-no-session',
    message: `sshd of ${attempt.target} opened no session`,
    answered: cause.message,
    next: 'see MaxSessions in the host’s sshd_config (default 10, at least 2 are needed) and sshd’s log',
    cause,
  })
}
