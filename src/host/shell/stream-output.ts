import type { Readable } from 'node:stream'
import { finished } from 'node:stream/promises'

import { frameParser } from './frames.ts'
import { tail } from './tail.ts'

/** A command's stdout or stderr between the two marks. It is read only as fast as the receiver accepts it. */
export interface CommandOutput {
  begun: Promise<void>
  hasBegun(): boolean
  /** Resolves when all output has been accepted, with the value of the last mark, which is the exit code on stdout. */
  done: Promise<string>
  /** The value of the last mark if it has arrived, even if output before it is still pending. */
  lastMark(): string | undefined
  /** Settles when the stream has ended. */
  ended: Promise<unknown>
  /** Whether output has arrived since the last call, or is still pending. */
  busy(): boolean
  /** Drops all further output. */
  discard(): void
  /** The output before the command started, for example from the login shell. */
  before(): string
}

const beforeLimitBytes = 4 * 1024

export function commandOutput(
  readable: Readable,
  nonce: string,
  handOn: (bytes: Uint8Array) => Promise<void> | undefined,
  received: (bytes: number) => void,
): CommandOutput {
  const before = tail(beforeLimitBytes)
  const { promise: begun, resolve: begin } = Promise.withResolvers<void>()
  const { promise: done, resolve: finish } = Promise.withResolvers<string>()
  let phase: 'before' | 'within' | 'behind' = 'before'
  let lastMark: string | undefined
  let isDiscarded = false
  let isBusy = false
  let waiting: Promise<void>[] = []

  const parse = frameParser(nonce, {
    data(bytes) {
      if (phase === 'before') return before.add(bytes)
      // After the last mark, only background processes of the command can print
      if (phase === 'behind' || isDiscarded) return
      const taken = handOn(bytes)
      if (taken !== undefined) waiting.push(taken)
    },
    mark([word, code = '']) {
      if (word === 'begin') {
        phase = 'within'
        begin()
      } else if (word === 'done') {
        phase = 'behind'
        lastMark = code
        const all = waiting
        void Promise.all(all).then(() => finish(code))
      }
    },
  })

  async function untilTaken(): Promise<void> {
    readable.pause()
    while (waiting.length > 0 && !isDiscarded) {
      const all = waiting
      waiting = []
      await Promise.race([Promise.all(all), discarded.promise])
    }
    readable.resume()
  }

  const discarded = Promise.withResolvers<void>()
  readable.on('data', (chunk: Buffer) => {
    isBusy = true
    received(chunk.length)
    parse(chunk)
    if (waiting.length > 0) void untilTaken()
  })
  // The stream was paused after waiting for sudo
  readable.resume()
  return {
    begun,
    hasBegun: () => phase !== 'before',
    done,
    lastMark: () => lastMark,
    ended: finished(readable, { writable: false }).catch(() => {}),
    busy() {
      // After `discard`, the stream may stay paused forever.
      const was = !isDiscarded && (isBusy || readable.isPaused())
      isBusy = false
      return was
    },
    discard() {
      isDiscarded = true
      discarded.resolve()
    },
    before: () => before.text(),
  }
}
