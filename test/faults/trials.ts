import { seededRandom } from '../instruments/seeded.ts'
import { cutsPower, faultNames, type FaultName } from './faults.ts'
import { nameOf, type Operation } from './operation.ts'

/** One operation with one kind of fault. */
export interface Trial {
  operation: string
  fault: FaultName
  /** The first event is 1. A `kill` without an event is a chain of kills. */
  event?: number
}

export interface Result {
  seconds: number
  /** The moments at which the fault happened. */
  hits: string[]
  /** The number of events of the first run. */
  events: number
  failure?: string
}

/**
 * Each fault other than `kill` hits a few operations. The events are those that begin a change, or a stage for the
 * faults that must come before the change.
 */
export const otherFaults: readonly Trial[] = [
  { fault: 'Ctrl-C', operation: 'up: a change of settings', event: 5 },
  { fault: 'Ctrl-C', operation: 'member replace', event: 4 },
  { fault: 'ssh reset', operation: 'rotate-certs', event: 3 },
  { fault: 'ssh reset', operation: 'down', event: 3 },
  { fault: 'frozen', operation: 'restart', event: 5 },
  { fault: 'frozen', operation: 'backup now', event: 1 },
  { fault: 'power cut', operation: 'up: a change of settings', event: 3 },
  { fault: 'power cut', operation: 'snapshot restore', event: 4 },
  { fault: 'peers cut off', operation: 'restart', event: 3 },
  { fault: 'peers cut off', operation: 'member remove', event: 4 },
  { fault: 'disk full', operation: 'certs revoke', event: 2 },
  { fault: 'disk full', operation: 'rotate-certs', event: 2 },
  { fault: 'no sudo', operation: 'start', event: 2 },
  { fault: 'no sudo', operation: 'member add', event: 3 },
]

/** The power of all machines is cut during each change of these operations. */
const withBlackouts = [
  'up: from nothing',
  'up: a change of settings',
  'up: timers for backups',
  'adopt: convert',
  'adopt: revert',
  'rotate-certs',
  'upgrade: the next series',
  'snapshot restore',
  'snapshot restore: over a running cluster',
  // In the other variant, a boot would bring the lost members back.
  'recover: a large database',
]

/** The trials of `npm run test:faults` for these operations. The long ones are first, and those that need loop devices last. */
export function usualTrials(operations: readonly Operation[]): Trial[] {
  const names = operations.toSorted((a, b) => Number(b.long ?? false) - Number(a.long ?? false)).map(nameOf)
  const chains = names.map((operation): Trial => ({ operation, fault: 'kill' }))
  const blackouts = [
    ...withBlackouts.map((operation): Trial => ({ operation, fault: 'blackout' })),
    ...names.map((operation): Trial => ({ operation, fault: 'blackout when done' })),
  ]
  return [...chains, ...blackouts, ...otherFaults]
    .filter(({ operation }) => names.includes(operation))
    .toSorted((a, b) => Number(cutsPower(a.fault)) - Number(cutsPower(b.fault)))
}

/**
 * One fault for an operation with this number of events. The seed chooses it, and its event. The usual trials
 * have kills and power cuts for every operation already.
 */
export function releaseTrials(operation: string, events: number, seed: string): Trial[] {
  const random = seededRandom(Buffer.from(`${seed} ${operation}`).reduce((sum, byte) => Math.imul(sum, 31) + byte, 0))
  const drawn = (count: number): number => Math.floor(random() * count)
  const candidates = faultNames.filter((fault) => fault !== 'kill' && !cutsPower(fault))
  return candidates.splice(drawn(candidates.length), 1).map((fault) => ({ operation, fault, event: 1 + drawn(events) }))
}

export function trialName({ operation, fault, event }: Trial): string {
  return [operation, fault, ...(event === undefined ? [] : [`event ${event}`])].join(' · ')
}

/** The key of a trial in the record of results. */
export function trialId(trial: Trial): string {
  return `faults ${trialName(trial)}`
}

/** The event is left out, as it is drawn from a count that varies. */
export function releaseTrialId({ operation, fault }: Trial): string {
  return `release-faults ${trialName({ operation, fault })}`
}

/** Returns the command that repeats this trial. */
export function repeating({ operation, fault, event }: Trial): string {
  const at = event === undefined ? '' : ` --event ${event}`
  return `npm run test:faults -- --operation '${operation}' --fault '${fault}'${at}`
}
