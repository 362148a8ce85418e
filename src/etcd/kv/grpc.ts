import { connect, constants, type ClientHttp2Session, type IncomingHttpHeaders } from 'node:http2'
import { unescape } from 'node:querystring'
import type { Duplex } from 'node:stream'

import { KvError, reasonOf, type KvReason } from './errors.ts'
import { encode, Message, type Field } from './protobuf.ts'

export interface Call {
  /** Such as `KV/Range`. */
  method: string
  request: readonly Field[]
  /** The purpose of the call, for errors. */
  what: string
  token?: string | undefined
  /** A watch lasts only as long as its request has not ended. */
  staysOpen?: boolean
  mostBytes?: number
}

/** Speaks gRPC over an existing connection. The usual library opens its own connections, so it cannot use SSH. */
export class Grpc {
  readonly host: string
  readonly #session: ClientHttp2Session
  readonly #socket: Duplex
  readonly #signal: AbortSignal
  #loss: Error | undefined

  constructor(host: string, socket: Duplex, signal: AbortSignal) {
    this.host = host
    this.#socket = socket
    this.#signal = signal
    const settings = { initialWindowSize: windowBytes }
    this.#session = connect('http://localhost', { createConnection: () => socket, settings, maxSessionMemory: 512 })
    this.#session.on('error', (error: Error) => (this.#loss = error))
    this.#session.once('connect', () => this.#session.destroyed || this.#session.setLocalWindowSize(windowBytes))
    signal.addEventListener('abort', this.close)
  }

  close = (): void => {
    this.#signal.removeEventListener('abort', this.close)
    this.#session.destroy()
    this.#socket.destroy()
  }

  async one(call: Call): Promise<Message> {
    let answer: Message | undefined
    for await (const each of this.answers(call)) answer = each
    if (answer === undefined) throw this.failure(call, 'other', 'the answer is empty')
    return answer
  }

  /** Reads from the member only as fast as the caller takes the answers. */
  async *answers(call: Call): AsyncGenerator<Message> {
    let ending: IncomingHttpHeaders = {}
    try {
      const stream = this.#session.request(headersOf(call))
      // An error without any answer has its status in the headers.
      stream.on('response', (headers) => (ending = headers))
      stream.on('trailers', (trailers: IncomingHttpHeaders) => (ending = trailers))
      const request = framed(encode(call.request))
      if (call.staysOpen === true) stream.write(request)
      else stream.end(request)
      const giveUp = (): void => void stream.destroy(new Error(`no answer within ${silenceMs / 1000} s`))
      let timer = setTimeout(giveUp, silenceMs)
      const frames = new Frames((sizeBytes) => {
        if (sizeBytes > (call.mostBytes ?? mostBytes))
          throw this.failure(call, 'answer-too-large', `${sizeBytes} bytes`)
      })
      try {
        for await (const chunk of stream.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
          clearTimeout(timer)
          for (const frame of frames.add(chunk)) yield new Message(frame)
          timer = setTimeout(giveUp, silenceMs)
        }
      } finally {
        clearTimeout(timer)
        stream.on('error', () => {}).close(constants.NGHTTP2_CANCEL)
        stream.destroy()
      }
    } catch (error) {
      this.#signal.throwIfAborted()
      if (error instanceof KvError) throw error
      if (ending['grpc-status'] === undefined)
        throw this.failure(call, 'disconnected', (this.#loss ?? (error as Error)).message)
    }
    this.#signal.throwIfAborted()
    const [status, text] = [ending['grpc-status'], unescape(String(ending['grpc-message'] ?? ''))]
    if (status === undefined)
      throw this.failure(call, 'disconnected', this.#loss?.message ?? 'the answer is incomplete')
    if (status !== '0') throw this.failure(call, reasonOf(Number(status), text), text)
  }

  failure({ what }: Pick<Call, 'what'>, reason: KvReason, answered: string): KvError {
    return new KvError({ host: this.host, tried: what, reason, answered })
  }
}

/** With the default of 64 KiB, each such piece would cost a round trip. */
const windowBytes = 4 * 2 ** 20
const mostBytes = 2 ** 30
const silenceMs = 120_000
/** A message follows a byte that says whether it is compressed, and four with its length. */
const headBytes = 5

function headersOf({ method, token }: Call): Record<string, string> {
  return {
    ':method': 'POST',
    ':path': `/etcdserverpb.${method}`,
    'content-type': 'application/grpc',
    te: 'trailers',
    // Without a leader, a watch would wait silently.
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
  #part = Buffer.alloc(headBytes)
  #isHead = true
  #filled = 0

  constructor(checkSize: (sizeBytes: number) => void) {
    this.#checkSize = checkSize
  }

  *add(chunk: Buffer): Generator<Buffer> {
    for (let at = 0; ;) {
      const copied = chunk.copy(this.#part, this.#filled, at)
      at += copied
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
