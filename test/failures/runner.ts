import { TestRunner, type RunnerTestCase, type RunnerTestSuite, type TestTryOptions } from 'vitest'

import type { Part } from './gather.ts'

/** Runs the integration tests, and explains those that fail. */
export default class ExplainingRunner extends TestRunner {
  readonly #explained = new WeakSet<Part>()

  /** Explains a failed test before the hooks clean up, because they may reset the hosts. */
  async onTaskFinished(test: RunnerTestCase): Promise<void> {
    await this.#explain(test)
  }

  /** Also explains failures of the hooks. */
  override async onAfterRetryTask(test: RunnerTestCase, options: TestTryOptions): Promise<void> {
    await super.onAfterRetryTask(test, options)
    await this.#explain(test)
  }

  override async onBeforeRunSuite(suite: RunnerTestSuite): Promise<void> {
    await super.onBeforeRunSuite(suite)
    // The last afterAll hook runs first, so the hosts still have their state if beforeAll has failed.
    TestRunner.getSuiteHooks(suite).afterAll.push(() => this.#explain(suite))
  }

  override async onAfterRunSuite(suite: RunnerTestSuite): Promise<void> {
    await super.onAfterRunSuite(suite)
    await this.#explain(suite)
  }

  async #explain(part: Part): Promise<void> {
    const error = part.result?.errors?.at(-1)
    if (error === undefined || this.#explained.has(part)) return
    this.#explained.add(part)
    const report = await reportOn(part).catch((reason: unknown) => `No report on this failure: ${String(reason)}`)
    // Vitest prints the diff below the message, for tests and for hooks.
    error.diff = [error.diff, report].filter(Boolean).join('\n\n')
  }
}

/** The import must be late: Vitest gives test files other instances of modules than the runner had when it started. */
async function reportOn(part: Part): Promise<string> {
  const { gatherReport } = await import('./gather.ts')
  return gatherReport(part)
}
