import { connect, constants, type ClientHttp2Session, type IncomingHttpHeaders } from 'node:http2'
import { unescape } from 'node:querystring'
import type { Duplex } from 'node:stream'

import { KvError, kvReason, type KvReason } from './errors.ts'
import { encodeProtobuf, ProtobufMessage, type Field } from './protobuf.ts'

export interface Call {
  /** Such as `KV/Range`. */
  method: string
  request: readonly Field[]
  /** The purpose of the call, for errors. */
  what: string
  /** The token of a login, if authentication is on. */
  token?: string | undefined
  /** Keeps the request stream open. A watch needs this, as it ends with its request. */
  staysOpen?: boolean
  /** The size limit for each message of the answer. */
  mostBytes?: number
}

/**
 * A minimal gRPC client for etcd that uses an existing connection, such as one through SSH. The library
 * @connectrpc/connect-node is not used, as it takes 50 ms to load, a tenth of a short command.
 */
export class Grpc {
  readonly host: string
  readonly #session: ClientHttp2Session
  readonly #socket: Duplex
  readonly #signal: AbortSignal
  #sessionError: Error | undefined

  constructor(host: string, socket: Duplex, signal: AbortSignal) {
    this.host = host
    this.#socket = socket
    this.#signal = signal
    const settings = { initialWindowSize: windowBytes }
    this.#session = connect('http://localhost', { createConnection: () => socket, settings, maxSessionMemory: 512 })
    this.#session.on('error', (error: Error) => (this.#sessionError = error))
    this.#session.once('connect', () => this.#session.destroyed || this.#session.setLocalWindowSize(windowBytes))
    signal.addEventListener('abort', this.close)
  }

  close = (): void => {
    this.#signal.removeEventListener('abort', this.close)
    this.#session.destroy()
    this.#socket.destroy()
  }

  /** Makes a call that has exactly one answer. */
  async one(call: Call): Promise<ProtobufMessage> {
    let answer: ProtobufMessage | undefined
    for await (const each of this.answers(call)) answer = each
    if (answer === undefined) throw this.failure(call, 'other', 'the answer is empty')
    return answer
  }

  /** Makes a call and yields its answers. It reads from the member only as fast as the caller takes them. */
  async *answers(call: Call): AsyncGenerator<ProtobufMessage> {
    let statusHeaders: IncomingHttpHeaders = {}
    try {
      const stream = this.#session.request(headersOf(call))
      // The gRPC status is in the trailers, or in the headers if the call fails before any answer.
      stream.on('response', (headers) => (statusHeaders = headers))
      stream.on('trailers', (trailers: IncomingHttpHeaders) => (statusHeaders = trailers))
      const request = framed(encodeProtobuf(call.request))
      if (call.staysOpen === true) stream.write(request)
      else stream.end(request)
      const giveUp = (): void => void stream.destroy(new Error(`no answer within ${idleTimeoutMs / 1000} s`))
      let timer = setTimeout(giveUp, idleTimeoutMs)
      const frames = new Frames((sizeBytes) => {
        if (sizeBytes > (call.mostBytes ?? defaultMaxBytes))
          throw this.failure(call, 'answer-too-large', `${sizeBytes} bytes`)
      })
      try {
        for await (const chunk of stream.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
          clearTimeout(timer)
          for (const frame of frames.add(chunk)) yield new ProtobufMessage(frame)
          timer = setTimeout(giveUp, idleTimeoutMs)
        }
      } finally {
        clearTimeout(timer)
        // Cancel the call, as the caller may have stopped reading early. Errors no longer matter then.
        stream.on('error', () => {}).close(constants.NGHTTP2_CANCEL)
        stream.destroy()
      }
    } catch (error) {
      this.#signal.throwIfAborted()
      if (error instanceof KvError) throw error
      // If a status has arrived, it explains the failure better, and is reported below.
      if (statusHeaders['grpc-status'] === undefined)
        throw this.failure(call, 'disconnected', (this.#sessionError ?? (error as Error)).message)
    }
    this.#signal.throwIfAborted()
    const status = statusHeaders['grpc-status']
    const text = unescape(String(statusHeaders['grpc-message'] ?? ''))
    if (status === undefined)
      throw this.failure(call, 'disconnected', this.#sessionError?.message ?? 'the answer is incomplete')
    if (status !== statusOk) throw this.failure(call, kvReason(Number(status), text), text)
  }

  failure({ what }: Pick<Call, 'what'>, reason: KvReason, answered: string): KvError {
    return new KvError({ host: this.host, tried: what, reason, answered })
  }
}

/** The HTTP/2 flow control window. With the default of 64 KiB, every 64 KiB of an answer would cost a round trip. */
const windowBytes = 4 * 2 ** 20
const defaultMaxBytes = 2 ** 30
const idleTimeoutMs = 120_000
const statusOk = '0'
/** A message follows a byte that says whether it is compressed, and four with its length. */
const headBytes = 5

function headersOf({ method, token }: Call): Record<string, string> {
  return {
    ':method': 'POST',
    ':path': `/etcdserverpb.${method}`,
    'content-type': 'application/grpc',
    te: 'trailers',
    // Makes etcd fail the call if the member has no leader. A watch would otherwise wait silently.
    hasleader: 'true',
    ...(token !== undefined && { token }),
  }
}

function framed(message: Buffer): Buffer {
  const head = Buffer.alloc(headBytes)
  head.writeUInt32BE(message.length, 1)
  return Buffer.concat([head, message])
}

/** Splits a stream of chunks into messages. Each byte is copied only once, as a watch message can be very large. */
class Frames {
  readonly #checkSize: (sizeBytes: number) => void
  /** The buffer that is being filled: alternately the head of a message and the message itself. */
  #part = Buffer.alloc(headBytes)
  #isHead = true
  #filled = 0

  constructor(checkSize: (sizeBytes: number) => void) {
    this.#checkSize = checkSize
  }

  *add(chunk: Buffer): Generator<Buffer> {
    for (let offset = 0; ;) {
      const copied = chunk.copy(this.#part, this.#filled, offset)
      offset += copied
      this.#filled += copied
      if (this.#filled < this.#part.length) return
      if (!this.#isHead) yield this.#part
      const sizeBytes = this.#isHead ? this.#part.readUInt32BE(1) : headBytes
      this.#checkSize(sizeBytes)
      this.#part = Buffer.allocUnsafe(sizeBytes)
      this.#isHead = !this.#isHead
      this.#filled = 0
    }
  }
}
