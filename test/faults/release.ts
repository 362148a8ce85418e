import { runTrials, type Outcome, type Running } from './run-trials.ts'
import { releaseTrials, type Trial } from './trials.ts'

export interface Release {
  /** Chooses the faults and their events. */
  seed: string
  operations: readonly string[]
  isWanted(trial: Trial): boolean
}

/** Runs each operation without a fault, which counts its events, and then with faults at some of them. */
export async function runRelease({ seed, operations, isWanted }: Release, usual: Running): Promise<Outcome[]> {
  // The number of events depends on which member leads, so a run may end before one of the last.
  const running = { ...usual, mustHit: false }
  const counted = await runTrials(
    operations.map((operation) => ({ operation, fault: 'none' })),
    running,
  )
  const trials = counted
    .filter(({ failure }) => failure === undefined)
    .flatMap(({ trial, events }) => releaseTrials(trial.operation, events, seed))
  const tried = await runTrials(trials.filter(isWanted), running)
  const missed = tried.filter(({ hits, failure }) => hits === 0 && failure === undefined)
  const earlier = missed.map(({ trial }) => ({ ...trial, event: Math.ceil((trial.event ?? 1) / 2) }))
  return [...counted, ...tried.filter((each) => !missed.includes(each)), ...(await runTrials(earlier, usual))]
}
