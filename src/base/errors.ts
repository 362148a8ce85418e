import type { Suggesting } from './suggest.ts'

/**
 * The exit codes of all commands. Scripts and CI rely on them. Their names also serve as the `code` of errors that have
 * no specific one. `differs` means that the command has worked, but has found something that needs a person, such as
 * drift or a certificate that expires soon.
 */
export const exitCode = { done: 0, failed: 1, usage: 2, refused: 3, differs: 4, interrupted: 130 } as const
export type ExitCode = (typeof exitCode)[keyof typeof exitCode]

/** Everything that an error tells the user: what went wrong, where, and what to do next. */
export interface ErrorFacts {
  /**
   * Names the condition for scripts, in kebab-case, such as `quorum-at-risk`. It never changes, and has an entry in
   * docs/troubleshooting.md. Default: the name of the exit code.
   */
  code?: string | undefined
  /** The problem, in one line. */
  message: string
  /** The node or host with the problem. */
  host?: string | undefined
  /** The action that failed. */
  tried?: string | undefined
  /** The output of that action, such as stderr or the last lines of the journal. */
  answered?: string | undefined
  /** The steps that fix the problem, one line each. */
  next?: string | string[] | undefined
  exitCode?: ExitCode | undefined
  cause?: unknown
}

/** The code and message of an error, for a function that adds the other facts. */
export type Headline = Pick<ErrorFacts, 'code' | 'message'>

/** An error in the output of `--json`. */
export interface ErrorJson extends Omit<ErrorFacts, 'cause' | 'next'>, Suggesting {
  /** Never changes, unlike the message. docs/troubleshooting.md lists all codes. */
  code: string
  next?: string[] | undefined
  exitCode: ExitCode
  /** The single problems, if there are several. */
  problems?: ErrorJson[]
  /** Only for unexpected errors, which are bugs. */
  stack?: string
}

/**
 * An error that the user can act on, unlike a bug. Its facts are fields, so that no code needs to parse messages, and
 * all errors are printed in the same form.
 */
export class DeployError extends Error {
  readonly code: string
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
    this.answered = withoutEtcdctlApiWarning(facts.answered)
    this.next = facts.next === undefined ? [] : [facts.next].flat()
    this.exitCode = facts.exitCode ?? exitCode.failed
    // If `facts.code` is only the name of an exit code, derive it anew: it may be copied from an error with another
    // one.
    this.code = specificCode(facts) ?? generalCode(this.exitCode)
  }
}

/** The command line, the inventory or another file of the user is wrong. */
export function usageError(message: string, next: string | string[] = []): DeployError {
  return new DeployError({ message, next, exitCode: exitCode.usage })
}

/** Returns a copy of the error in which these facts are replaced. */
export function withFacts(error: DeployError, facts: Partial<ErrorFacts>): DeployError {
  const { code, message, host, tried, answered, next, exitCode: exit } = error
  return new DeployError({ code, message, host, tried, answered, next, exitCode: exit, ...facts })
}

/** The command refuses to run. */
export function refusedError(facts: ErrorFacts): DeployError {
  return new DeployError({ ...facts, exitCode: exitCode.refused })
}

/** Nothing answered at a host's address: the host may be switched off or lost. */
export class HostSilent extends DeployError {}

/** The key of a host has changed or is revoked, so another machine may pose as that host. */
export class HostKeyWrong extends DeployError {}

/** Reports several problems together, such as those of an inventory. The exit code `refused` takes precedence. */
export class DeployErrors extends Error {
  /** The code of the problems, if all have the same. */
  readonly code: string
  readonly problems: DeployError[]
  readonly exitCode: ExitCode

  constructor(message: string, problems: DeployError[]) {
    super(message)
    this.name = 'DeployErrors'
    this.problems = problems
    const codes = problems.map((problem) => problem.exitCode)
    this.exitCode = codes.includes(exitCode.refused) ? exitCode.refused : (codes[0] ?? exitCode.failed)
    const [code, ...others] = new Set(problems.map((problem) => problem.code))
    this.code = code !== undefined && others.length === 0 ? code : generalCode(this.exitCode)
  }
}

/** Returns a single error as it is, and several as `DeployErrors`. */
export function combineErrors(errors: readonly DeployError[], message: string): DeployError | DeployErrors {
  const [first] = errors
  return errors.length === 1 && first !== undefined ? first : new DeployErrors(message, [...errors])
}

/** Turns an error into a warning. A general error code is dropped, as it would name the wrong exit code. */
export function warningOf(
  error: DeployError,
): Pick<DeployError, 'host' | 'message' | 'next'> & Pick<ErrorFacts, 'code'> {
  const { host, message, next } = error
  return { code: specificCode(error), host, message, next }
}

/** Returns the code, unless it only repeats the exit code. */
export function specificCode({ code }: Pick<ErrorFacts, 'code'>): string | undefined {
  return code === undefined || Object.hasOwn(exitCode, code) ? undefined : code
}

/**
 * The scripts on the hosts set ETCDCTL_API, which etcdctl 3.3 needs. Since 3.6, etcdctl warns about it at each call,
 * and the warning would look like the cause of any failure.
 */
function withoutEtcdctlApiWarning(answered: string | undefined): string | undefined {
  const warning = /^\{"level":"warn",.*"environment-variable":"ETCDCTL_API=3"\}$/
  const lines = answered?.split('\n') ?? []
  if (!lines.some((line) => warning.test(line))) return answered
  return lines.filter((line) => !warning.test(line)).join('\n') || undefined
}

function generalCode(exit: ExitCode): string {
  return Object.entries(exitCode).find(([, value]) => value === exit)?.[0] ?? 'failed'
}
