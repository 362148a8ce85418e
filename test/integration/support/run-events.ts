import { expect } from 'vitest'

import type { ErrorJson } from '#base/errors.ts'
import type { RunEvent, RunSummary } from '#engine/events.ts'
import { type Facts } from '../../facts.ts'
import type { Run } from '../../instruments/run-cli.ts'

export async function expectDone(running: Promise<Pick<Run, 'code' | 'stdout' | 'stderr'>>): Promise<void> {
  const { code, stdout, stderr } = await running
  expect(code, stdout + stderr).toBe(0)
}

export function eventsOf<T extends RunEvent['type']>(
  run: Pick<Run, 'events'>,
  type: T,
): Extract<RunEvent, { type: T }>[] {
  return run.events.filter((event): event is Extract<RunEvent, { type: T }> => event.type === type)
}

export function summaryOf(run: Run): RunSummary {
  const [end] = eventsOf(run, 'run-end')
  if (end === undefined) throw new Error(`the run printed no event run-end:\n${run.stdout}\n${run.stderr}`)
  return end.summary
}

/** Returns every problem that ended the run. */
export function problemsOf(run: Pick<Run, 'events'>): ErrorJson[] {
  const errors = eventsOf(run, 'error').map(({ error }) => error)
  return errors.flatMap((error) => error.problems ?? [error])
}

/** Expects that one of the problems that ended the run has all these facts. */
export function expectProblem(run: Pick<Run, 'events'>, facts: Facts): void {
  expect(problemsOf(run), problemText(run)).toContainEqual(expect.objectContaining(facts))
}

export function expectWarning(run: Pick<Run, 'events'>, facts: Facts): void {
  expect(eventsOf(run, 'warning')).toContainEqual(expect.objectContaining(facts))
}

/** The facts of an error or a warning, or a pattern for the text of all events, such as a note or an advised command. */
export type Outcome = Facts | RegExp

export function expectOutcome(run: Run, exitCode: number, outcomes: readonly Outcome[]): void {
  const text = eventText(run)
  const reported = [...problemsOf(run), ...eventsOf(run, 'warning')]
  expect(run.code, text).toBe(exitCode)
  for (const outcome of outcomes) {
    if (outcome instanceof RegExp) expect(text).toMatch(outcome)
    else expect(reported, text).toContainEqual(expect.objectContaining(outcome))
  }
}

/** Expects that the run reports the fault, as a warning or as errors that name a next step and are no bugs. */
export function expectReported(fault: string, run: Pick<Run, 'events'>): void {
  const problems = problemsOf(run)
  expect([...problems, ...eventsOf(run, 'warning')], fault).not.toEqual([])
  for (const { message, next = [], stack } of problems) {
    expect(stack, `a bug: ${message}`).toBeUndefined()
    expect(next, `${fault}: ${message}`).not.toEqual([])
  }
}

/** Returns the texts of all problems, for `toMatch`. */
export function problemText(run: Pick<Run, 'events'>): string {
  return problemsOf(run)
    .map(({ host = '', message, tried = '', answered = '', next = [] }) =>
      [host, message, tried, answered, ...next].join('\n'),
    )
    .join('\n\n')
}

/** Returns the members in the order in which they were stopped. */
export function stoppedMembers(run: Run): string[] {
  return eventsOf(run, 'change-begin').flatMap(({ takesDown }) => takesDown ?? [])
}

export function notesOf(run: Run): string {
  return eventsOf(run, 'note')
    .map(({ message }) => message)
    .join('\n')
}

/** Returns all events except progress and commands, which are too many for a failure message. */
export function eventText({ events, stderr }: Run): string {
  return [...events.filter(isImportant).map((event) => JSON.stringify(event)), stderr].join('\n')
}

/** Returns the exit code and the last event. */
export function ending({ code, signal, events }: Run): string {
  return `${code ?? signal} at ${JSON.stringify(events.findLast(isImportant))}`
}

function isImportant({ type }: RunEvent): boolean {
  return type !== 'progress' && type !== 'command'
}

/** An operation takes its locks once, and releases them before its report, which may download for hours. */
export function expectOneLock({ events }: Run): void {
  const order = events.flatMap((event) => {
    if (event.type === 'operation-step' && event.step === 'report') return 'report'
    return event.type.startsWith('lock-') ? event.type : []
  })
  expect(order).toEqual(['lock-taken', 'lock-released', 'report'])
}
