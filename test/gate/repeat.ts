import type { FileResult } from './reporter.ts'
import { total } from './stage.ts'

export interface Repeated {
  results: FileResult[]
  /** The files that failed first and then passed. */
  unstable: string[]
}

/**
 * Runs each failed file once more, alone, because real hosts on a busy machine sometimes miss a deadline. The whole file is repeated, as
 * its tests depend on each other. The first file that fails again decides the run, so the others keep their first result.
 */
export async function repeatFailed(
  first: readonly FileResult[],
  run: (file: string) => Promise<FileResult[]>,
): Promise<Repeated> {
  const repeated: Repeated = { results: [], unstable: [] }
  for (const result of first) {
    const isWorthIt = result.failed > 0 && result.file !== '' && total(repeated.results).failed === 0
    const again = isWorthIt ? await run(result.file) : []
    const { passed, failed } = total(again)
    const hasPassed = passed > 0 && failed === 0
    if (hasPassed) repeated.unstable.push(result.file)
    repeated.results.push(...(hasPassed ? again : [result]))
  }
  return repeated
}
