import { DeployErrors, usageError, DeployError } from '#base/errors.ts'
import { manual } from '#base/manual.ts'
import type { EtcdChange, EtcdStep, EtcdStage } from '#desired/state.ts'
import { nextWave } from '#engine/plan.ts'

/** Wraps a stage of a user's playbook, so that a step that throws or returns a malformed change gives a clear error. */
export function checkedStage(stage: EtcdStage): EtcdStage {
  const steps = stage.steps.map(checkedStep)
  return {
    ...stage,
    steps,
    reached: (desired, observed) => {
      // `reached` also calls the steps. Call them first, so that an error names the step and not the stage.
      nextWave(steps, desired, observed)
      return withSource(`stage ${stage.name}: reached`, () => stage.reached(desired, observed))
    },
  }
}

function checkedStep(step: EtcdStep): EtcdStep {
  return {
    ...step,
    next: (desired, observed) => {
      const returned: unknown = withSource(`step ${step.name}: next`, () => step.next(desired, observed))
      if (!Array.isArray(returned))
        throw stepError(step, `next returns ${kindOf(returned)}, but must return a list of changes`)
      const names = desired.cluster.nodes.map(({ name }) => name)
      for (const change of returned as unknown[]) {
        const problem = changeProblem(change, names)
        if (problem !== undefined) throw stepError(step, problem)
      }
      return returned as EtcdChange[]
    },
  }
}

/** Names the step or stage in errors that it throws. */
function withSource<T>(what: string, call: () => T): T {
  try {
    return call()
  } catch (error) {
    if (error instanceof DeployError || error instanceof DeployErrors) throw error
    const stack = error instanceof Error ? (error.stack ?? '') : ''
    const message = error instanceof Error ? error.message : String(error)
    throw new DeployError({
      message: `${what} throws: ${message}`,
      tried: 'let the playbook compute its changes',
      answered: stack.split('\n').slice(0, 4).join('\n'),
      cause: error,
    })
  }
}

function changeProblem(change: unknown, hosts: readonly string[]): string | undefined {
  if (typeof change !== 'object' || change === null) return `a change is ${kindOf(change)}, but must be an object`
  const { host, what, why, script, timeoutMs, predict, takesDown } = change as Record<string, unknown>
  if (typeof host !== 'string' || !hosts.includes(host))
    return `a change has the unknown host ${shown(host)}; known are ${hosts.join(', ')}`
  for (const [key, value] of Object.entries({ what, why }))
    if (typeof value !== 'string' || value === '') return `a change of ${host} has no text in ${key}`
  if (takesDown !== undefined && !hosts.includes(takesDown as string))
    return `a change of ${host} has the unknown member ${shown(takesDown)} in takesDown`
  if (typeof script !== 'object' || script === null || typeof (script as { text?: unknown }).text !== 'string')
    return `a change of ${host} has no text in script.text`
  if (!isListOfTexts((script as { args?: unknown }).args))
    return `a change of ${host} has a script.args that is no list of texts`
  if (typeof timeoutMs !== 'number' || !(timeoutMs > 0))
    return `a change of ${host} has no positive number of milliseconds in timeoutMs`
  return typeof predict === 'function'
    ? undefined
    : `a change of ${host} has no function predict, which returns the expected state after the change`
}

function isListOfTexts(value: unknown): boolean {
  return value === undefined || (Array.isArray(value) && value.every((each) => typeof each === 'string'))
}

function stepError({ name }: EtcdStep, message: string): DeployError {
  const next = `see ${manual('docs/playbooks.md')}`
  return usageError(`step ${name}: ${message}`, next)
}

function kindOf(value: unknown): string {
  if (value instanceof Promise) return 'a promise'
  return value === null ? 'null' : typeof value
}

function shown(value: unknown): string {
  return typeof value === 'string' ? JSON.stringify(value) : kindOf(value)
}
