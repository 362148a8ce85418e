import { once } from 'node:events'
import type { Duplex } from 'node:stream'

import type { ClientChannel } from 'ssh2'

import { DeployError } from '#base/errors.ts'
import type { CommandAttempt } from '../shell/failures.ts'
import { connectionLost } from '../shell/failures.ts'
import type { Ending, Process } from '../shell/process.ts'
import type { Ssh2Client } from './client.ts'
import { startCommand } from './internals.ts'
import { paceIfNear } from './pace.ts'
import type { Sessions } from './sessions.ts'

/** Starts a command in its own session. If sshd allows no more sessions at the moment, waits for another one to end. */
export async function openChannel(
  client: Ssh2Client,
  command: string,
  attempt: CommandAttempt,
  signal: AbortSignal,
): Promise<Process> {
  return retryWhileBusy(client.sessions, () => openOnce(client, command, attempt), signal)
}

/** Calls `open` again whenever sshd refuses a session, as long as another session may end soon and make room. */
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
      // To save time, an idle shell may have been started for a later command. Close it to make room.
      sessions.endUnused?.()
      if (!(await sessions.maySucceedSoon())) throw error
    }
  }
}

/** Starts a command, unless sshd allows no more sessions at the moment. */
export async function openOnce(client: Ssh2Client, command: string, attempt: CommandAttempt): Promise<Process> {
  const lost = client.ended.then((error) => connectionLost(attempt, error, ''))
  try {
    // Opening a session takes a round trip, so `client.next` has one ready, and opens the next one right away.
    const session = await Promise.race([client.next.take(), lost])
    if (session instanceof Error) throw session
    const process = start(session, client, command, attempt)
    client.next.open()
    return process
  } catch (error) {
    // If the connection turns out to be lost, report that instead of a refused session.
    throw (await Promise.race([lost, shortDelay()])) ?? refused(attempt, error as Error)
  }
}

function start(channel: ClientChannel, client: Ssh2Client, command: string, attempt: CommandAttempt): Process {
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
    // A writer waits for this before each chunk, so that keep-alives do not queue behind an upload.
    uplink: () => drained(client.socket),
    // Called for a command that reads its input slowly. sshd would waste time on a large buffer of unread input, so
    // send less ahead, unless the host is so distant that much must be in flight.
    expectSlowReading: () => void paceIfNear(client.ssh, channel),
    close: () => void channel.destroy(),
    kill: () => {
      channel.signal('KILL')
      channel.destroy()
    },
  }
}

/** Resolves with how the command has ended. `refusal` returns the error if sshd could not start it. */
function ending(channel: ClientChannel, client: Ssh2Client, refusal: () => Error | undefined): Promise<Ending> {
  const { promise, resolve } = Promise.withResolvers<Ending>()
  let exit: Ending | undefined
  channel.on('exit', (code: number | null, signal?: string) => {
    exit = code === null ? { kind: 'signal', signal: signal ?? 'a signal' } : { kind: 'exit', code }
    // A background process of the command may keep the channel open. The timer must not delay the end of the program.
    setTimeout(() => exit && resolve(exit), shortDelayMs).unref()
  })
  channel.on('close', () => {
    if (exit !== undefined) return resolve(exit)
    void Promise.race([client.ended, shortDelay()]).then((error) =>
      resolve({ kind: 'lost', error: error ?? refusal() }),
    )
  })
  void client.ended.then((error) => resolve(exit ?? { kind: 'lost', error }))
  return promise
}

/** Waits until the socket takes more data, or has failed. It never rejects: `ended` reports a lost connection. */
export async function drained(socket: Duplex): Promise<void> {
  if (!socket.writableNeedDrain) return
  const stopListening = new AbortController()
  const { signal } = stopListening
  await Promise.race([once(socket, 'drain', { signal }), once(socket, 'close', { signal })]).catch(() => {})
  stopListening.abort()
}

/** After a lost connection, its channels often end a moment before the connection itself. */
async function shortDelay(): Promise<undefined> {
  await new Promise((resolve) => setTimeout(resolve, shortDelayMs))
}

const shortDelayMs = 100

/** sshd refused to open another session on this connection. */
export class SessionRefused extends DeployError {}

export function refused(attempt: CommandAttempt, cause: Error): SessionRefused {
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
