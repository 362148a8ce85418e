import { DeployError, refusedError, type ErrorFacts } from '#base/errors.ts'

/** A reason to refuse the run before it changes anything, or a warning. */
export interface Problem {
  error: DeployError
  /** The problem is only printed, and the run continues. */
  warning?: true
  /** The warning leads to no outage and no loss if nobody acts. Every other warning gives `status` the exit code 4. */
  isNote?: true
  /** This flag allows the change in spite of the problem. Only the quorum check sets it. */
  allowedBy?: '--allow-downtime'
}

/** A problem on a host that stops the run. */
export function errorOn(host: string, facts: ErrorFacts): Problem {
  return { error: new DeployError({ host, ...facts }) }
}

/** A problem that is reported, but does not stop the run. */
export function warningOn(host: string, facts: ErrorFacts): Problem {
  return { ...errorOn(host, facts), warning: true }
}

/** A warning that needs no action. */
export function noteOn(host: string | undefined, facts: ErrorFacts): Problem {
  return { error: new DeployError({ host, ...facts }), warning: true, isNote: true }
}

export function asWarnings(problems: readonly Problem[]): Problem[] {
  return problems.map((problem) => ({ ...problem, warning: true }))
}

/** Makes the result of a check that refuses the command, with the exit code for refusals. */
export function refusal(facts: ErrorFacts): Problem[] {
  return [{ error: refusedError(facts) }]
}

export function refusalOn(host: string, facts: ErrorFacts): Problem[] {
  return refusal({ host, ...facts })
}

/**
 * Whether a problem is about one of the nodes of `--on`, or about no single host. Without `--on`, every problem counts.
 */
export function concerns({ error: { host } }: Problem, selectedNodes: ReadonlySet<string> | undefined): boolean {
  return selectedNodes === undefined || host === undefined || host.split(', ').some((name) => selectedNodes.has(name))
}
