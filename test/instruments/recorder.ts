import { fork } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { fileURLToPath } from 'node:url'

import type { Clients } from './recording.ts'
import type { Report } from './report.ts'
import { testSeed } from './seeded.ts'
import type { WorkloadOptions } from './workload.ts'

export type { Clients, Endpoint } from './recording.ts'
export type { Report } from './report.ts'
export { reportLine } from './report.ts'

export interface RecorderOptions extends Clients {
  /** Each writer makes about 50 writes a second at the rate 1. The default is 4. */
  writers?: number
  /** The number of readers on each endpoint. Each makes about 40 reads a second at the rate 1. The default is 1. */
  readers?: number
  /** A factor for the number of operations a second. The default is 0.1: with 1, the load and etcd need a whole processor. */
  rate?: number
  seed?: number
  /** All operations are written to this file at the end, as one JSON object a line. */
  historyFile?: string
  timeouts?: Partial<Timeouts>
}

export interface Timeouts {
  /** The time limit for the first acknowledged write. The default is 15 s. */
  firstWriteMs: number
  /** A write fails if no endpoint acknowledges it within this time. The default is 5 s. */
  writeMs: number
  /** The timeout of one request. The default is 0.5 s. */
  attemptMs?: number
  /** Hashes may differ for this time at the end, while the members compact. The default is 10 s. */
  hashMs: number
}

export interface Recorder {
  /** Replaces the endpoints and certificates. */
  use(clients: Clients): void
  /** `members` must have all data at the end. The default is all members of the endpoints. */
  stop(options?: { members?: string[] }): Promise<Report>
  /** Ends without a report. After `stop` it does nothing. */
  abandon(): void
}

export type ProcessOptions = WorkloadOptions & { historyFile?: string; timeouts: Timeouts }
export type ToRecorder =
  | { type: 'start'; options: ProcessOptions }
  | { type: 'use'; clients: Clients }
  | { type: 'stop'; members: string[] | undefined }
export type FromRecorder =
  | { type: 'running' }
  | { type: 'failed'; message: string }
  | { type: 'report'; report: Report }

/**
 * Writes and reads on all endpoints, and returns after the first acknowledged write. The recorder is a separate process, because work
 * of the test would delay it, which would look like a gap. It ends with the test process.
 */
export async function startRecorder(options: RecorderOptions): Promise<Recorder> {
  const { writers = 4, readers = 1, rate = 0.1, seed = testSeed(), ...rest } = options
  const timeouts = { firstWriteMs: 15_000, writeMs: 5000, hashMs: 10_000, ...options.timeouts }
  const child = fork(fileURLToPath(import.meta.resolve('./recorder-process.ts')), { execArgv: [] })
  const ended = new Promise<FromRecorder & { type: 'report' | 'failed' }>((resolve) => {
    // This event comes after the last message, but "exit" may come before it.
    child.on('disconnect', () => resolve({ type: 'failed', message: 'the recorder ended without a report' }))
    child.on('message', (message: FromRecorder) => {
      if (message.type !== 'running') resolve(message)
    })
  })
  const running = new Promise<FromRecorder>((resolve) => child.once('message', resolve))
  const send = (message: ToRecorder) => child.send(message)
  // A prefix for each recording keeps several recordings of one cluster apart.
  const prefix = `/recorder/${randomBytes(6).toString('hex')}/`
  send({ type: 'start', options: { ...rest, prefix, writers, readersPerEndpoint: readers, rate, seed, timeouts } })
  const first = await Promise.race([running, ended])
  if (first.type === 'failed') throw new Error(first.message)
  return {
    use: (clients) => send({ type: 'use', clients }),
    async stop({ members } = {}) {
      send({ type: 'stop', members })
      const last = await ended
      if (last.type === 'failed') throw new Error(last.message)
      return last.report
    },
    abandon() {
      if (child.connected) child.disconnect()
    },
  }
}
