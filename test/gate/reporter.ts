import { writeFileSync } from 'node:fs'

import type { Reporter, TestModule } from 'vitest/node'

import type { Counts } from './stage.ts'

export interface FileResult extends Counts {
  /** The path in the repository. It is empty for errors that belong to no file. */
  file: string
  /** With the hooks, which reset hosts and form clusters. */
  seconds: number
  tests: { name: string; seconds: number; whySkipped?: string }[]
}

/** Reports the counts of Vitest for each file, and for each test its time and why it was skipped, which its JSON reporter omits. */
export default class CountsReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[], strayErrors: readonly unknown[]): void {
    const results = [...modules.map(resultOf), ...(strayErrors.length > 0 ? [strayFailures(strayErrors.length)] : [])]
    writeFileSync(process.env['COUNTS_FILE'] ?? 'counts.json', JSON.stringify(results))
  }
}

export function strayFailures(failed: number): FileResult {
  return { file: '', seconds: 0, passed: 0, failed, skipped: 0, tests: [] }
}

function resultOf(module: TestModule): FileResult {
  const tests = [...module.children.allTests()]
  const inState = (state: string) => tests.filter((test) => test.result().state === state)
  // Files that cannot be loaded and failed hooks belong to no test.
  const besideTests = [module, ...module.children.allSuites()].flatMap((part) => part.errors()).length
  const skipped = [...inState('skipped'), ...inState('pending')]
  return {
    file: module.relativeModuleId,
    seconds: module.diagnostic().duration / 1000,
    passed: inState('passed').length,
    failed: inState('failed').length + besideTests,
    skipped: skipped.length,
    tests: tests.map((test) => {
      const result = test.result()
      const note = (result.state === 'skipped' && result.note) || 'no reason given'
      const seconds = (test.diagnostic()?.duration ?? 0) / 1000
      return { name: test.fullName, seconds, ...(skipped.includes(test) && { whySkipped: note }) }
    }),
  }
}
