import type { DeployError } from '#base/errors.ts'
import type { Problem } from '#engine/problem.ts'

export function errorsOf(problems: readonly Problem[]): DeployError[] {
  return problems.map(({ error }) => error)
}

/** Adds `allowable`, which is true if a flag can override the refusal. */
export function refusalOf(problem: Problem | undefined) {
  return problem && { ...problem, allowable: problem.allowedBy !== undefined }
}
