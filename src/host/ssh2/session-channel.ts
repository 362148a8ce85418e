import type { Client, ClientChannel } from 'ssh2'

/**
 * `exec` of the ssh2 library waits for two answers before a command can read its input. SSH needs only the first one,
 * which confirms the session, and a session can be opened before its command is known. The types of the library do not
 * declare these parts.
 */
interface Internals {
  _protocol: {
    session(id: number, windowBytes: number, packetBytes: number): void
    exec(id: number, command: string, wantsReply: boolean): void
  }
  _chanMgr: { add(opened: Opened): number }
}

type Opened = ((error: Error | undefined, channel: ClientChannel) => void) & { type: 'session' }

interface ChannelInternals {
  incoming: { state: string }
  outgoing: { id: number }
  _callbacks: ((hasFailed: boolean) => void)[]
}

/** The library assumes these values for every channel. */
const windowBytes = 2 * 1024 * 1024
const packetBytes = 32 * 1024

/** Opens a session in which no command runs yet. */
export async function openSession(ssh: Client): Promise<ClientChannel> {
  const { _protocol: protocol, _chanMgr: channels } = ssh as unknown as Internals
  const { promise, resolve, reject } = Promise.withResolvers<ClientChannel>()
  const opened = (error: Error | undefined, channel: ClientChannel): void =>
    error === undefined ? resolve(channel) : reject(error)
  protocol.session(channels.add(Object.assign(opened, { type: 'session' as const })), windowBytes, packetBytes)
  return promise
}

export function isOpen(session: ClientChannel): boolean {
  return internalsOf(session).incoming.state === 'open'
}

/** Starts the command of a session. Its input may follow immediately. `refused` is called if sshd cannot start it. */
export function startCommand(ssh: Client, session: ClientChannel, command: string, refused: () => void): void {
  const { outgoing, _callbacks: replies } = internalsOf(session)
  // After a lost connection, the library reports a failure, too.
  replies.push((hasFailed) => hasFailed && isOpen(session) && refused())
  const { _protocol: protocol } = ssh as unknown as Internals
  protocol.exec(outgoing.id, command, true)
}

function internalsOf(session: ClientChannel): ChannelInternals {
  return session as unknown as ChannelInternals
}
