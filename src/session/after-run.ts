import type { Wave } from '#engine/plan.ts'
import { features } from './feature.ts'
import type { CommonOptions } from './options.ts'
import type { Session } from './session.ts'

/**
 * Brings machines outside the cluster up to date with `pki/`, after the members. It needs no lock, and its failure
 * leaves the members as they are.
 */
export interface AfterRun {
  /** Refuses a command before it changes the members, if `apply` would be refused afterwards. */
  check(session: Session, options: AfterRunOptions): Promise<void>
  /** Returns the changes that `apply` would make. `reissued`: the clients that get a new certificate before. */
  plan(session: Session, options: CommonOptions, reissued: readonly string[]): Promise<Wave<unknown>[]>
  /** `again`: the command that repeats it after a failure, if not `up`. */
  apply(session: Session, options: AfterRunOptions, failsOn: FailsOn, again?: string): Promise<AfterRunResult>
}

export interface AfterRunOptions extends CommonOptions {
  /** Machines, separated by commas, whose failure does not hold up the operation. */
  allowUndelivered?: string
}

/** Which problems fail the command; the others are warnings. `failures`: all except machines that do not answer. */
export type FailsOn = 'all' | 'failures' | 'nothing'

export interface AfterRunResult {
  /** Every machine has all that it needs. */
  isComplete: boolean
  /** The machines that lack something. */
  failed: string[]
}

export async function checkAfterRun(session: Session, options: AfterRunOptions): Promise<void> {
  for (const hook of await hooksOf(session)) await hook.check(session, options)
}

export async function planAfterRun(
  session: Session,
  options: CommonOptions,
  reissued: readonly string[],
): Promise<Wave<unknown>[]> {
  const waves: Wave<unknown>[] = []
  for (const hook of await hooksOf(session)) waves.push(...(await hook.plan(session, options, reissued)))
  return waves
}

export async function afterRun(
  session: Session,
  options: AfterRunOptions,
  failsOn: FailsOn,
  again?: string,
): Promise<AfterRunResult> {
  const results: AfterRunResult[] = []
  for (const hook of await hooksOf(session)) results.push(await hook.apply(session, options, failsOn, again))
  return { isComplete: results.every(({ isComplete }) => isComplete), failed: results.flatMap(({ failed }) => failed) }
}

export function excusedMachines({ allowUndelivered }: AfterRunOptions): string[] {
  return allowUndelivered?.split(',').map((name) => name.trim()) ?? []
}

async function hooksOf({ cluster }: Session): Promise<AfterRun[]> {
  return (await Promise.all(features().map(async (feature) => (await feature.afterRun?.(cluster)) ?? []))).flat()
}
