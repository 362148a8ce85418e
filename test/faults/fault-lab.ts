import { fork, type ChildProcess } from 'node:child_process'
import { fileURLToPath } from 'node:url'

import { LabError } from '../lab/process.ts'
import type { Result, Trial } from './trials.ts'

/** A trial that hangs must not hold up the others. */
const mostMinutes = 20

/** Runs trials in one lab. That needs a child process, because the number of the lab is fixed when a process starts. */
export class FaultLab {
  readonly #number: string
  #worker: ChildProcess | undefined

  constructor(number: string) {
    this.#number = number
  }

  async start(): Promise<ChildProcess> {
    if (this.#worker?.connected) return this.#worker
    const env = { ...process.env, LAB: this.#number }
    this.#worker = fork(fileURLToPath(import.meta.resolve('./worker.ts')), { env })
    if ((await answerOf(this.#worker)) === undefined) throw new LabError(`lab ${this.#number} did not start`)
    return this.#worker
  }

  async run(trial: Trial): Promise<Result> {
    const worker = await this.start().catch((error: Error) => error)
    if (worker instanceof Error) return { seconds: 0, hits: [], events: 0, failure: worker.message }
    worker.send(trial)
    const timer = setTimeout(() => this.end(), mostMinutes * 60_000)
    const failure = `the process of the lab has crashed, or gave no result within ${mostMinutes} minutes`
    const result = (await answerOf<Result>(worker)) ?? { seconds: 0, hits: [], events: 0, failure }
    clearTimeout(timer)
    // The next trial must not use the cluster or the timers that a failure has left.
    if (result.failure !== undefined) this.end()
    return result
  }

  end(): void {
    if (this.#worker?.connected) this.#worker.disconnect()
  }
}

function answerOf<T>(worker: ChildProcess): Promise<T | undefined> {
  return new Promise((resolve) => {
    const answer = (message?: T): void => {
      worker.off('message', answer).off('disconnect', answer)
      resolve(message)
    }
    worker.on('message', answer).on('disconnect', answer)
  })
}
