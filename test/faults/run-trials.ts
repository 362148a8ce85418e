import { runOnLabs } from '../gate/on-labs.ts'
import type { Measured } from '../results/record.ts'
import { repeating, trialName, type Result, type Trial } from './trials.ts'

export interface Outcome extends Omit<Result, 'hits'> {
  trial: Trial
  /** The number of faults. */
  hits: number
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
  /** Returns the earlier result of a trial that need not run again. */
  passOf?(trial: Trial): Measured | undefined
  save?(trial: Trial, measured: Measured): void
}

/** Each lab takes the next trial as soon as it is free. Returns the outcomes in the order of the trials. */
export async function runTrials(trials: readonly Trial[], running: Running): Promise<Outcome[]> {
  const attempts = await runOnLabs(trials, {
    labs: running.labs,
    run: (trial, lab, isRepetition) => attempt(lab, trial, running, isRepetition),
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

async function attempt(
  lab: Running['labs'][number],
  trial: Trial,
  running: Running,
  isRepetition: boolean,
): Promise<Outcome> {
  const earlier = running.passOf?.(trial)
  if (earlier !== undefined)
    return { trial, seconds: earlier.seconds, hits: earlier.hits ?? 0, events: earlier.events ?? 0 }
  if (Date.now() >= running.untilMs) return { trial, seconds: 0, hits: 0, events: 0, failure: notRun }
  const result = await lab.run(trial)
  const { seconds, hits, events } = result
  const outcome: Outcome = { trial, ...result, hits: hits.length }
  const isMissed = trial.fault !== 'none' && hits.length === 0
  if (running.mustHit && isMissed) outcome.failure ??= 'the fault did not happen'
  const { failure } = outcome
  const moments = failure !== undefined || running.isVerbose ? hits.map((hit) => `    ${hit}`) : []
  const line = `${failure === undefined ? '✓' : '✗'} ${trialName(trial)}: hit ${hits.length} times in ${seconds} s`
  running.say([line, ...moments, ...(failure === undefined ? [] : [failure])].join('\n'))
  const passed = isMissed ? 'skipped' : isRepetition ? 'unstable' : 'passed'
  running.save?.(trial, { outcome: failure === undefined ? passed : 'failed', seconds, hits: hits.length, events })
  return outcome
}
