import { Worker } from 'node:worker_threads'

import { BrokenDatabase } from './bbolt-bytes.ts'
import { jobs, type JobInput, type JobName, type Report } from './jobs.ts'
import type { WorkerAnswer, Order } from './worker.ts'

export interface JobOptions {
  signal?: AbortSignal | undefined
  onReport?: (report: Report) => void
}

type Result<N extends JobName> = ReturnType<(typeof jobs)[N]>

/** Below this size, a job is done before a thread would have started. */
export const threadFromBytes = 4 * 2 ** 20

/**
 * Runs a job without blocking the event loop, on which locks and SSH keep-alives depend. The caller may close the file
 * as soon as this function has ended.
 */
export async function runJob<N extends JobName>(
  name: N,
  input: JobInput,
  { signal, onReport = () => {} }: JobOptions = {},
): Promise<Result<N>> {
  signal?.throwIfAborted()
  if (input.growth === undefined && input.sizeBytes < threadFromBytes) return jobs[name](input, onReport) as Result<N>
  // Counts the worker's reports that are not handled yet. The worker waits while there are too many.
  const unread = new Int32Array(new SharedArrayBuffer(4))
  const worker = new Worker(entry, {
    workerData: { name, input, unread } satisfies Order,
    // The jobs make only short-lived objects. By default, they would fill far more memory before it is collected.
    resourceLimits: { maxYoungGenerationSizeMb: 8 },
  })
  const { promise, resolve, reject } = Promise.withResolvers<Result<N>>()
  const abort = (): void => reject(signal?.reason)
  const handle = (answer: WorkerAnswer): void => {
    if ('result' in answer) return resolve(answer.result as Result<N>)
    if ('broken' in answer) return reject(new BrokenDatabase(answer.broken))
    try {
      onReport(answer)
    } catch (error) {
      reject(error)
    }
    // Acknowledge in a later turn of the event loop. Otherwise the worker's messages would starve all timers.
    setImmediate(() => {
      Atomics.sub(unread, 0, 1)
      Atomics.notify(unread, 0)
    })
  }
  signal?.addEventListener('abort', abort, { once: true })
  worker.on('message', handle).on('error', reject)
  try {
    return await promise
  } finally {
    signal?.removeEventListener('abort', abort)
    await worker.off('message', handle).terminate()
  }
}

/** In the bundle, this code is in a directory beside the worker. */
const entry = new URL(import.meta.url.endsWith('.ts') ? './worker.ts' : '../snapshot-worker.js', import.meta.url)
