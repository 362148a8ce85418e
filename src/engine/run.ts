import { DeployError, exitCode } from '#base/errors.ts'
import { runLocked } from './locked-run.ts'
import { releasingLocksAfter, takeLocks } from './locks.ts'
import { observeWith } from './observe.ts'
import { stageAt } from './plan.ts'
import type { Stage, Provider } from './playbook.ts'
import { refuse } from './refuse.ts'
import type { RunOutcome, RunContext } from './run-context.ts'

/**
 * The entry point of the engine: changes the hosts until every stage, an intermediate state of the cluster, is reached.
 * Unless a change is certain, it first compares the hosts without locks, so that a run with nothing to do takes none.
 * `runLocked` makes the changes.
 *
 * The engine knows nothing about etcd: the provider reads the observed state `S`, checks it, and prepares the desired
 * state `W`. `T` names the goal of a stage for the provider.
 */
export async function converge<W, S, T>(
  stages: readonly Stage<W, S, T>[],
  provider: Provider<W, S, T>,
  context: RunContext,
): Promise<RunOutcome<S>> {
  /** Returns the outcome if there is nothing to do, and otherwise undefined. */
  const compareWithoutLocks = async (): Promise<RunOutcome<S> | undefined> => {
    const observed = await observeWith(provider, { ...context, probes: provider.probes })
    refuse(context, provider.check(observed))
    const desired = await provider.prepare(observed, { purpose: 'compare' })
    // The provider returns no desired state if a change is certain, for example if there are no certificates yet.
    if (desired === undefined) return undefined
    refuse(context, provider.checkDesired(desired, observed))
    // An operation with a record needs the locks even if all stages are reached, as the record must be removed.
    return stageAt(stages, desired, observed) === stages.length && context.locatedRecord === undefined
      ? { observed }
      : undefined
  }

  const nothingToDo = provider.certainToChange === true ? undefined : await compareWithoutLocks()
  if (nothingToDo !== undefined) return nothingToDo
  context.signal.throwIfAborted()
  const locks = await takeLocks(context.connections, context.fence, {
    ...context,
    probes: provider.probes,
    reusesReadings: provider.reusesReadings === true,
  }).catch(async (error: unknown) => {
    // If a lock cannot be taken, the host may be unfit for a member. The checks in `compareWithoutLocks` explain that
    // better.
    const isHeldByAnotherRun = error instanceof DeployError && error.exitCode === exitCode.refused
    if (provider.certainToChange === true && !isHeldByAnotherRun && !context.signal.aborted) await compareWithoutLocks()
    throw error
  })
  const locked = { ...context, signal: AbortSignal.any([context.signal, locks.lost]) }
  const outcome = await releasingLocksAfter(locks, () => runLocked(stages, provider, locked, locks))
  // The next part of the same operation may reuse what was last read from the hosts.
  context.keptLocks?.keepReadings(locks.readings)
  return outcome
}
