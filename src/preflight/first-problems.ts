import type { Problem } from '#engine/problem.ts'

/** Runs each check only if the earlier ones found nothing, because its findings may only follow from theirs. */
export async function firstProblems(checks: readonly (() => Problem[] | Promise<Problem[]>)[]): Promise<Problem[]> {
  for (const check of checks) {
    const problems = await check()
    if (problems.length > 0) return problems
  }
  return []
}
