import { DeployError, exitCode } from '#base/errors.ts'
import { runLocked } from './locked-run.ts'
import { holding, takeLocks } from './locks.ts'
import { observeWith } from './observe.ts'
import { stageAt } from './plan.ts'
import type { Stage, Provider } from './playbook.ts'
import { refuse } from './refuse.ts'
import type { Outcome, RunContext } from './run-context.ts'

/** Observes the hosts, applies the next wave and observes them again, until every stage is reached. */
export async function converge<W, S, T>(
  stages: readonly Stage<W, S, T>[],
  provider: Provider<W, S, T>,
  context: RunContext,
): Promise<Outcome<S>> {
  const compareWithoutLocks = async (): Promise<Outcome<S> | undefined> => {
    const observed = await observeWith(provider, { ...context, probes: provider.probes })
    refuse(context, provider.check(observed))
    const desired = await provider.prepare(observed, { purpose: 'compare' })
    if (desired === undefined) return undefined
    refuse(context, provider.checkDesired(desired, observed))
    return stageAt(stages, desired, observed) === stages.length && context.intent === undefined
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
    const isHeld = error instanceof DeployError && error.exitCode === exitCode.refused
    if (provider.certainToChange === true && !isHeld && !context.signal.aborted) await compareWithoutLocks()
    throw error
  })
  const locked = { ...context, signal: AbortSignal.any([context.signal, locks.lost]) }
  const outcome = await holding(locks, () => runLocked(stages, provider, locked, locks))
  context.keptLocks?.keepReadings(locks.readings)
  return outcome
}
