/** The exit codes of all commands. Scripts and CI rely on them. */
export const exitCode = { done: 0, failed: 1, usage: 2, refused: 3, differs: 4, interrupted: 130 } as const
export type ExitCode = (typeof exitCode)[keyof typeof exitCode]

export interface ErrorFacts {
  /** The problem, in one line. */
  message: string
  /** The node or host with the problem. */
  host?: string | undefined
  /** The action that failed. */
  tried?: string | undefined
  /** Its output, such as stderr or the last lines of the journal. */
  answered?: string | undefined
  /** The steps that fix the problem, one line each. */
  next?: string | string[] | undefined
  exitCode?: ExitCode | undefined
  cause?: unknown
}

/** An error in the output of `--json`. */
export interface ErrorJson extends Omit<ErrorFacts, 'cause' | 'next'> {
  next?: string[] | undefined
  exitCode: ExitCode
  /** The single problems, if there are several. */
  problems?: ErrorJson[]
  /** Only for unexpected errors, which are bugs. */
  stack?: string
}

/** An expected error. Its facts are fields, so that no code parses messages and one file composes the text. */
export class DeployError extends Error {
  readonly host: string | undefined
  readonly tried: string | undefined
  readonly answered: string | undefined
  readonly next: string[]
  readonly exitCode: ExitCode

  constructor(facts: ErrorFacts) {
    super(facts.message, facts.cause === undefined ? undefined : { cause: facts.cause })
    this.name = 'DeployError'
    this.host = facts.host
    this.tried = facts.tried
    this.answered = facts.answered
    this.next = facts.next === undefined ? [] : [facts.next].flat()
    this.exitCode = facts.exitCode ?? exitCode.failed
  }
}

/** The command line, the inventory or another file of the user is wrong. */
export function usageError(message: string, next: string | string[] = []): DeployError {
  return new DeployError({ message, next, exitCode: exitCode.usage })
}

/** The command refuses to run. */
export function refusedError(facts: ErrorFacts): DeployError {
  return new DeployError({ ...facts, exitCode: exitCode.refused })
}

/** Nothing answered at a host's address: the host may be switched off or lost. */
export class HostSilent extends DeployError {}

/** Several problems that are reported together, for example those of an inventory. `refused` takes precedence over other exit codes. */
export class DeployErrors extends Error {
  readonly problems: DeployError[]
  readonly exitCode: ExitCode

  constructor(message: string, problems: DeployError[]) {
    super(message)
    this.name = 'DeployErrors'
    this.problems = problems
    const codes = problems.map((problem) => problem.exitCode)
    this.exitCode = codes.includes(exitCode.refused) ? exitCode.refused : (codes[0] ?? exitCode.failed)
  }
}

/** Returns a single error as it is, and several as `DeployErrors`. */
export function combineErrors(errors: readonly DeployError[], message: string): DeployError | DeployErrors {
  const [first] = errors
  return errors.length === 1 && first !== undefined ? first : new DeployErrors(message, [...errors])
}
