import { createSecretKey, type KeyObject } from 'node:crypto'
import type { Writable } from 'node:stream'

import type { Client, ClientChannel, ParsedKey } from 'ssh2'

/** The private parts of the ssh2 library, which its types do not declare. No other file uses them. */
interface ClientInternals {
  _sock: Writable
  _chanMgr: { add(opened: Opened): number }
  _protocol: Protocol
  /** Wait for the answers to global requests, in their order. */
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
  /** Only AES-GCM has these keys, and only without the library's compiled parts. */
  _cipher: { _encKey?: Buffer | KeyObject; encrypt(packet: Buffer): void }
  _decipher: { _decipherKey?: Buffer | KeyObject }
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

/** The library waits for two answers during a login that SSH does not require. Call this right after `connect`. */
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
 * Sends the first authentication method together with the request for authentication. An RSA key needs the list of
 * algorithms that the server sends after the key exchange. Without such a list, waits for the answer.
 */
function beginAtOnce(protocol: Protocol): void {
  const { _handlers: handlers } = protocol
  const { SERVICE_ACCEPT: accepted, EXT_INFO: extended } = handlers
  const request = protocol.service.bind(protocol)
  let knowsAlgorithms = false
  let hasRequested = false
  let hasBegun = false
  const begin = (): void => {
    if (!hasBegun) accepted(protocol, 'ssh-userauth')
    hasBegun = true
  }
  protocol.service = (name) => {
    request(name)
    hasRequested = true
    if (knowsAlgorithms) begin()
  }
  handlers.EXT_INFO = (from, extensions) => {
    extended(from, extensions)
    knowsAlgorithms = true
    if (hasRequested) begin()
  }
  handlers.SERVICE_ACCEPT = begin
}

/** The cost of each packet adds up in a transfer. Each exchange of keys creates new ciphers. */
export function reduceCpuPerPacket(ssh: Client): void {
  ssh.on('handshake', () => {
    const { _protocol: protocol, _sock: socket } = ofClient(ssh)
    const { _cipher: cipher, _decipher: decipher } = protocol
    const { _encKey: outbound } = cipher
    const { _decipherKey: inbound } = decipher
    // If the key is a Buffer, Node throws and catches two errors for each packet.
    if (Buffer.isBuffer(outbound)) Object.assign(cipher, { _encKey: createSecretKey(outbound) })
    if (Buffer.isBuffer(inbound)) Object.assign(decipher, { _decipherKey: createSecretKey(inbound) })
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
export async function openSession(ssh: Client): Promise<ClientChannel> {
  const { _protocol: protocol, _chanMgr: channels } = ofClient(ssh)
  const { promise, resolve, reject } = Promise.withResolvers<ClientChannel>()
  const opened = (error: Error | undefined, channel: ClientChannel): void =>
    error === undefined ? resolve(channel) : reject(error)
  protocol.session(channels.add(Object.assign(opened, { type: 'session' as const })), windowBytes, packetBytes)
  return promise
}

export function isOpen(session: ClientChannel): boolean {
  return ofChannel(session).incoming.state === 'open'
}

/** Starts the command of a session. Its input may follow immediately. `refused` is called if sshd cannot start it. */
export function startCommand(ssh: Client, session: ClientChannel, command: string, refused: () => void): void {
  const { outgoing, _callbacks: replies, _write: write } = ofChannel(session)
  const { _protocol: protocol, _sock: socket } = ofClient(ssh)
  // After a lost connection, the library reports a failure, too.
  replies.push((hasFailed) => hasFailed && isOpen(session) && refused())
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

/** OpenSSH confirms data after three packets. Other servers may wait for half of their window. */
const unconfirmedMs = 2000

/**
 * Once `applies` returns true, sends at most `bytes` that the server has not confirmed. The limit ends if the server
 * confirms nothing for some time. Call this before the upload, when the server's whole window is still unused.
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
    if (!isWaiting || withheld === 0 || !isOpen(session)) return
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
