import { runOnLabs } from '../gate/on-labs.ts'
import type { PassedBefore } from '../gate/passed-before.ts'
import { repeating, trialName, type Result, type Trial } from './trials.ts'

export interface Outcome extends Result {
  trial: Trial
  /** Why the first attempt failed, if the second one passed. */
  unstable?: string
}

/** The failure of a trial for which no time was left. */
export const notRun = 'not run'

export interface Running {
  labs: readonly { run(trial: Trial): Promise<Result> }[]
  /** A trial that fails runs once more, alone. */
  repeats: boolean
  /** Also prints the moments of the faults of a trial that passes. */
  isVerbose: boolean
  /** A trial fails if its fault did not happen, because the run had fewer events. */
  mustHit: boolean
  /** No trial starts or is repeated after this time. Those that are left count as failed. */
  untilMs: number
  say(text: string): void
  passed?: PassedBefore<Outcome> | undefined
}

/** Each lab takes the next trial as soon as it is free. Returns the outcomes in the order of the trials. */
export async function runTrials(trials: readonly Trial[], running: Running): Promise<Outcome[]> {
  const attempts = await runOnLabs(trials, {
    labs: running.labs,
    // An unstable trial must not look like a success to a resumed run.
    run: (trial, lab, isRepetition) => attempt(lab, trial, isRepetition ? { ...running, passed: undefined } : running),
    needsRepetition: ({ failure }: Outcome) => running.repeats && failure !== undefined,
  })
  return attempts.map(({ first, repeated }) => {
    if (first.failure === undefined || repeated === undefined || repeated.failure === notRun) return first
    return repeated.failure === undefined ? { ...repeated, unstable: first.failure } : repeated
  })
}

/** The last line is the number of passed and failed trials. */
export function summaryText(outcomes: readonly Outcome[]): string {
  const failed = outcomes.filter(({ failure }) => failure !== undefined)
  return [
    ...outcomes.filter(({ unstable }) => unstable !== undefined).map(({ trial }) => `unstable: ${trialName(trial)}`),
    ...failed.map(({ trial, failure }) => `${failure === notRun ? notRun : 'failed'}: ${repeating(trial)}`),
    `${outcomes.length - failed.length} passed, ${failed.length} failed`,
  ].join('\n')
}

async function attempt(lab: Running['labs'][number], trial: Trial, running: Running): Promise<Outcome> {
  const earlier = running.passed?.get(trialName(trial))
  if (earlier !== undefined) return earlier
  if (Date.now() >= running.untilMs) return { trial, seconds: 0, hits: [], events: 0, failure: notRun }
  const outcome: Outcome = { trial, ...(await lab.run(trial)) }
  const { seconds, hits } = outcome
  if (running.mustHit && trial.fault !== 'none' && hits.length === 0) outcome.failure ??= 'the fault did not happen'
  const { failure } = outcome
  const moments = failure !== undefined || running.isVerbose ? hits.map((hit) => `    ${hit}`) : []
  const line = `${failure === undefined ? '✓' : '✗'} ${trialName(trial)}: hit ${hits.length} times in ${seconds} s`
  running.say([line, ...moments, ...(failure === undefined ? [] : [failure])].join('\n'))
  if (failure === undefined) running.passed?.add(trialName(trial), outcome)
  return outcome
}
