import type { Writable } from 'node:stream'

import type { Client, ClientChannel, ParsedKey } from 'ssh2'

/** The private parts of the ssh2 library, which its types do not declare. No other file uses them. */
interface ClientInternals {
  _sock: Writable
  _chanMgr: { add(opened: Opened): number }
  _protocol: Protocol
  /** The callbacks that wait for the answers to global requests, in the order of the requests. */
  _callbacks: ((failure: boolean | Error) => void)[]
}

interface Protocol {
  service(name: string): void
  ping(): void
  authPK(user: string, key: ParsedKey, algorithm: string | undefined, sign?: Sign): void
  session(id: number, windowBytes: number, packetBytes: number): void
  exec(id: number, command: string, wantsReply: boolean): void
  _handlers: {
    SERVICE_ACCEPT(protocol: unknown, name: string): void
    EXT_INFO(protocol: unknown, extensions: unknown): void
    CHANNEL_WINDOW_ADJUST(protocol: unknown, id: number, bytes: number): void
  }
  _cipher: { encrypt(packet: Buffer): void }
}

interface ChannelInternals {
  incoming: { id: number; state: string }
  /** `window`: the bytes that the server accepts now. */
  outgoing: { id: number; window: number }
  _waitWindow: boolean
  _callbacks: ((hasFailed: boolean) => void)[]
  _write: Writable['_write']
}

type Sign = (bytes: Buffer, signed: (signature: Buffer) => void) => void
type Opened = ((error: Error | undefined, channel: ClientChannel) => void) & { type: 'session' }

function ofClient(ssh: Client): ClientInternals {
  return ssh as unknown as ClientInternals
}

function ofChannel(session: ClientChannel): ChannelInternals {
  return session as unknown as ChannelInternals
}

/**
 * Speeds up the login, in which the library waits for two answers that SSH does not require. Call it right after
 * `connect`.
 */
export function saveRoundTrips(ssh: Client): void {
  const { _protocol: protocol } = ofClient(ssh)
  signAtOnce(protocol)
  beginAtOnce(protocol)
}

/** Signs without first asking whether the server accepts the key. OpenSSH does the same without a `.pub` file. */
function signAtOnce(protocol: Protocol): void {
  const authenticate = protocol.authPK.bind(protocol)
  protocol.authPK = (user, key, algorithm, sign) => {
    const signNow: Sign = (bytes, signed) => signed(key.sign(bytes, hashes[algorithm ?? '']))
    authenticate(user, key, algorithm, sign ?? (key.isPrivateKey() ? signNow : undefined))
  }
}

const hashes: Partial<Record<string, string>> = {
  'ssh-rsa': 'sha1',
  'rsa-sha2-256': 'sha256',
  'rsa-sha2-512': 'sha512',
}

/**
 * Sends the first authentication method without waiting for SERVICE_ACCEPT, by calling the library's handler for it
 * early. An RSA key needs the server's list of algorithms (EXT_INFO) first. If none comes, the real answer is awaited.
 */
function beginAtOnce(protocol: Protocol): void {
  const { _handlers: handlers } = protocol
  const { SERVICE_ACCEPT: onServiceAccept, EXT_INFO: onExtInfo } = handlers
  const requestService = protocol.service.bind(protocol)
  let knowsAlgorithms = false
  let hasRequested = false
  let hasBegun = false
  const begin = (): void => {
    if (!hasBegun) onServiceAccept(protocol, 'ssh-userauth')
    hasBegun = true
  }
  protocol.service = (name) => {
    requestService(name)
    hasRequested = true
    if (knowsAlgorithms) begin()
  }
  handlers.EXT_INFO = (from, extensions) => {
    onExtInfo(from, extensions)
    knowsAlgorithms = true
    if (hasRequested) begin()
  }
  handlers.SERVICE_ACCEPT = begin
}

/**
 * Sends each packet in one TCP segment instead of three. Each key exchange creates a new cipher, so patch it each time.
 */
export function writeWholePackets(ssh: Client): void {
  ssh.on('handshake', () => {
    const { _protocol: protocol, _sock: socket } = ofClient(ssh)
    const { _cipher: cipher } = protocol
    cipher.encrypt = inOneWrite(socket, cipher.encrypt.bind(cipher))
  })
}

/** The library writes the length, the content and the tag of each packet separately. */
function inOneWrite<Args extends unknown[]>(socket: Writable, send: (...args: Args) => void): (...args: Args) => void {
  return (...args) => {
    socket.cork()
    try {
      send(...args)
    } finally {
      socket.uncork()
    }
  }
}

/** The library assumes these values for every channel. */
const windowBytes = 2 * 1024 * 1024
const packetBytes = 32 * 1024

/**
 * Opens a session in which no command runs yet. `exec` of the library waits for two answers before a command can read
 * its input. SSH needs only the first one, which confirms the session, and can get it before the command is known.
 */
export async function openIdleSession(ssh: Client): Promise<ClientChannel> {
  const { _protocol: protocol, _chanMgr: channels } = ofClient(ssh)
  const { promise, resolve, reject } = Promise.withResolvers<ClientChannel>()
  const opened = (error: Error | undefined, channel: ClientChannel): void =>
    error === undefined ? resolve(channel) : reject(error)
  protocol.session(channels.add(Object.assign(opened, { type: 'session' as const })), windowBytes, packetBytes)
  return promise
}

export function isSessionOpen(session: ClientChannel): boolean {
  return ofChannel(session).incoming.state === 'open'
}

/** Starts the command of a session. Its input may follow immediately. `refused` is called if sshd cannot start it. */
export function startCommand(ssh: Client, session: ClientChannel, command: string, refused: () => void): void {
  const { outgoing, _callbacks: replies, _write: write } = ofChannel(session)
  const { _protocol: protocol, _sock: socket } = ofClient(ssh)
  // After a lost connection, the library reports a failure, too.
  replies.push((hasFailed) => hasFailed && isSessionOpen(session) && refused())
  Object.assign(session, { _write: inOneWrite(socket, write.bind(session)) })
  protocol.exec(outgoing.id, command, true)
}

/** Returns the time of a keep-alive and its answer. After the end of the connection, that is `Infinity`. */
export async function roundTripMs(ssh: Client): Promise<number> {
  const { _protocol: protocol, _callbacks: answers, _sock: socket } = ofClient(ssh)
  if (!socket.writable) return Infinity
  const { promise, resolve } = Promise.withResolvers<boolean | Error>()
  const sinceMs = performance.now()
  answers.push(resolve)
  protocol.ping()
  return (await promise) instanceof Error ? Infinity : performance.now() - sinceMs
}

/**
 * After this time without a confirmation, `limitUnconfirmed` gives up. OpenSSH confirms data after three packets, but
 * other servers may wait for half of their window, which the limit would never let them receive.
 */
const unconfirmedMs = 2000

/**
 * Once `applies` returns true, sends at most `bytes` that the server has not confirmed, by hiding the rest of the
 * channel's window from the library. The limit ends if the server confirms nothing for some time. Call this before the
 * upload, when the server's whole window is still unused.
 */
export function limitUnconfirmed(ssh: Client, session: ClientChannel, bytes: number, applies: () => boolean): void {
  const { _protocol: protocol } = ofClient(ssh)
  const channel = ofChannel(session)
  const { incoming, outgoing, _write: write } = channel
  let wholeWindow = 0
  let withheld = 0
  const stalled = setTimeout(() => {
    const { _waitWindow: isWaiting } = channel
    const { _handlers: handlers } = protocol
    if (!isWaiting || withheld === 0 || !isSessionOpen(session)) return
    // The upload has stalled: remove the limit, and give the hidden part of the window back.
    Object.assign(session, { _write: write })
    handlers.CHANNEL_WINDOW_ADJUST(protocol, incoming.id, withheld)
  }, unconfirmedMs).unref()
  const limited: typeof write = (...args) => {
    // sshd grants its window only once the command has started.
    wholeWindow = Math.max(wholeWindow, outgoing.window)
    const excess = applies() ? Math.min(outgoing.window, wholeWindow - withheld - bytes) : 0
    if (excess > 0) {
      outgoing.window -= excess
      withheld += excess
    }
    stalled.refresh()
    write.apply(session, args)
  }
  Object.assign(session, { _write: limited })
}
