import { registerKeys } from './keys.ts'
import { keepPutting } from './putter.ts'
import { keepReading } from './reader.ts'
import { newRecording, targetsOf } from './recording.ts'
import type { Clients, Recording } from './recording.ts'
import { keepWriting } from './writer.ts'

export interface WorkloadOptions extends Clients {
  /** The prefix of all keys, which ends with '/'. */
  prefix: string
  writers: number
  readersPerEndpoint: number
  seed: number
  /** A factor for the number of operations a second. */
  rate: number
  timeouts: { writeMs: number; attemptMs?: number | undefined }
}

export interface Workload {
  recording: Recording
  /** Replaces the endpoints and certificates. */
  use(clients: Clients): void
  /** Ends when all operations in progress have a result. */
  stop(): Promise<void>
}

export function startWorkload(options: WorkloadOptions): Workload {
  const { prefix, writers, readersPerEndpoint, seed, timeouts } = options
  const recording = newRecording(options, options.rate, timeouts.attemptMs)
  const running = Array.from({ length: writers }, (_, number) =>
    keepWriting(recording, { number, prefix, seed: seed + number, timeoutMs: timeouts.writeMs }),
  )
  const registers = registerKeys(prefix).map((key) => ({ key, begun: 0 }))
  let readers = 0
  let putters = 0
  const useAll = () => {
    for (const target of recording.targets) {
      const putter = putters++
      running.push(keepPutting(recording, { client: `putter${putter}`, target, registers, seed: seed - 1 - putter }))
      for (let count = 0; count < readersPerEndpoint; count++) {
        const client = `reader${readers++}`
        running.push(
          keepReading(recording, {
            client,
            target,
            prefix,
            writers,
            seed: seed + writers + readers,
            timeoutMs: timeouts.writeMs,
          }),
        )
      }
    }
  }
  useAll()
  return {
    recording,
    use(clients) {
      const before = recording.targets
      recording.targets = targetsOf(clients)
      useAll()
      // Operations in progress on the old connections may finish.
      setTimeout(() => before.forEach(({ api }) => api.close()), recording.attemptMs)
    },
    async stop() {
      recording.stopping = true
      await Promise.all(running)
    },
  }
}
