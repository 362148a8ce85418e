import type { Readable } from 'node:stream'
import { finished } from 'node:stream/promises'

import { frameParser } from './frames.ts'
import { tail } from './tail.ts'

/**
 * A command's stdout or stderr. Our script encloses it in two marks, `begin` and `done`: lines that start with a random
 * nonce. The output is read only as fast as the receiver accepts it.
 */
export interface CommandOutput {
  /** Resolves when the mark `begin` has arrived. */
  begun: Promise<void>
  hasBegun(): boolean
  /**
   * Resolves after the mark `done`, once all output has been accepted. Has the value of that mark: on stdout, the exit
   * code.
   */
  done: Promise<string>
  /** The value of the mark `done` as soon as it has arrived, even if output before it is still pending. */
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

/**
 * Passes the output between the marks to `deliver`, and pauses while its promise is pending. `received` gets the size
 * of every chunk, for statistics.
 */
export function commandOutput(
  readable: Readable,
  nonce: string,
  deliver: (bytes: Uint8Array) => Promise<void> | undefined,
  received: (bytes: number) => void,
): CommandOutput {
  const before = tail(beforeLimitBytes)
  const { promise: begun, resolve: begin } = Promise.withResolvers<void>()
  const { promise: done, resolve: finish } = Promise.withResolvers<string>()
  let phase: 'before' | 'within' | 'after' = 'before'
  let lastMark: string | undefined
  let isDiscarded = false
  let hasNewOutput = false
  let pendingDeliveries: Promise<void>[] = []

  const parse = frameParser(nonce, {
    data(bytes) {
      if (phase === 'before') return before.add(bytes)
      // After the last mark, only background processes of the command can print
      if (phase === 'after' || isDiscarded) return
      const delivered = deliver(bytes)
      if (delivered !== undefined) pendingDeliveries.push(delivered)
    },
    mark([word, code = '']) {
      if (word === 'begin') {
        phase = 'within'
        begin()
      } else if (word === 'done') {
        phase = 'after'
        lastMark = code
        const deliveries = pendingDeliveries
        void Promise.all(deliveries).then(() => finish(code))
      }
    },
  })

  async function pauseUntilDelivered(): Promise<void> {
    readable.pause()
    while (pendingDeliveries.length > 0 && !isDiscarded) {
      const deliveries = pendingDeliveries
      pendingDeliveries = []
      await Promise.race([Promise.all(deliveries), discarded.promise])
    }
    readable.resume()
  }

  const discarded = Promise.withResolvers<void>()
  readable.on('data', (chunk: Buffer) => {
    hasNewOutput = true
    received(chunk.length)
    parse(chunk)
    if (pendingDeliveries.length > 0) void pauseUntilDelivered()
  })
  // The code that has waited for sudo has left the stream paused, so a listener alone does not start it.
  readable.resume()
  return {
    begun,
    hasBegun: () => phase !== 'before',
    done,
    lastMark: () => lastMark,
    ended: finished(readable, { writable: false }).catch(() => {}),
    busy() {
      // After `discard`, the stream may stay paused forever.
      const wasBusy = !isDiscarded && (hasNewOutput || readable.isPaused())
      hasNewOutput = false
      return wasBusy
    },
    discard() {
      isDiscarded = true
      discarded.resolve()
    },
    before: () => before.text(),
  }
}
