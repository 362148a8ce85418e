import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'

import { runTrials, type Outcome, type Running } from './run-trials.ts'
import { releaseTrials, trialName, type Result, type Trial } from './trials.ts'

export interface Release {
  /** A hash of the tested program. It also chooses the events. */
  program: string
  /** Keeps the trials that have passed with this program, so that the next run resumes. */
  file: string
  operations: readonly string[]
  isWanted(trial: Trial): boolean
}

/** Runs each operation without a fault, which counts its events, and then with each single fault. That takes hours. */
export async function runRelease(
  { program, file, operations, isWanted }: Release,
  running: Running,
): Promise<Outcome[]> {
  const passed = (existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : {}) as Record<string, Result>
  mkdirSync(dirname(file), { recursive: true })
  const onPassed = ({ trial, ...result }: Outcome): void => {
    passed[trialName(trial)] = result
    writeFileSync(`${file}.new`, JSON.stringify(passed))
    renameSync(`${file}.new`, file)
  }
  const resume = async (trials: Trial[]): Promise<Outcome[]> => {
    const before = trials.flatMap((trial) => {
      const result = passed[trialName(trial)]
      return result === undefined ? [] : [{ trial, ...result }]
    })
    const left = trials.filter((trial) => !(trialName(trial) in passed))
    running.say(`${before.length} trials have passed with this program, ${left.length} are left`)
    // The number of events depends on which member leads, so a run may end before one of the last.
    return [...before, ...(await runTrials(left, { ...running, mustHit: false, onPassed }))]
  }
  const counted = await resume(operations.map((operation) => ({ operation, fault: 'none' })))
  const trials = counted
    .filter(({ failure }) => failure === undefined)
    .flatMap(({ trial, events }) => releaseTrials(trial.operation, events, program))
  return [...counted, ...(await resume(trials.filter(isWanted)))]
}
