// The entry of a worker thread, which runs one job. packaging/bundle.ts builds it into a file of its own.
import { parentPort, workerData } from 'node:worker_threads'

import { BrokenDatabase } from './bbolt-bytes.ts'
import { jobs, type JobInput, type JobName, type Report } from './jobs.ts'

export interface Order {
  name: JobName
  input: JobInput
  /** The number of reports that the main thread has not handled yet. */
  unread: Int32Array
}

export type WorkerAnswer = Report | { result: unknown } | { broken: string }

const { name, input, unread } = workerData as Order
const maxUnread = 8

function answer(message: WorkerAnswer): void {
  // oxlint-disable-next-line unicorn/require-post-message-target-origin -- not a window
  parentPort?.postMessage(message)
}

/** Waits for a slow main thread, whose queue would otherwise grow with the file. */
function send(report: Report): void {
  const count = Atomics.add(unread, 0, 1) + 1
  answer(report)
  if (count >= maxUnread) Atomics.wait(unread, 0, count)
}

try {
  answer({ result: jobs[name](input, send) })
} catch (error) {
  // An error loses its class between threads.
  if (!(error instanceof BrokenDatabase)) throw error
  answer({ broken: error.message })
}
