import type { DeployError } from '#base/errors.ts'
import { apply, type Applied } from '#engine/apply.ts'
import type { Wave } from '#engine/plan.ts'
import type { Provider, Stage } from '#engine/playbook.ts'
import type { Observer, RunOutcome, RunContext } from '#engine/run-context.ts'
import { converge } from '#engine/run.ts'
import { playbookProbes } from '#observe/probe/answers.ts'
import type { ObservedState } from '#observe/state.ts'
import type { ChangeOptions } from '../options.ts'
import { contextOf, type Session } from '../session.ts'

/**
 * Stages to run, and the provider that reads the hosts for them. `W` is the type of the desired state, and `T` that of
 * a stage's target. `check` and `guard` are further reasons to refuse. The quorum check runs if `guard` has no
 * objection.
 */
interface Work<W, T> extends Partial<Pick<Provider<W, ObservedState, T>, 'check' | 'guard'>> {
  stages: readonly Stage<W, ObservedState, T>[]
  provider: Provider<W, ObservedState, T>
}

/** Takes the locks and changes the hosts until all stages are reached. Every playbook runs through this function. */
export async function applyStages<W, T>(
  session: Session,
  work: Work<W, T> & Pick<RunContext, 'locatedRecord' | 'pauses' | 'atPause'>,
  options: ChangeOptions = {},
): Promise<RunOutcome<ObservedState>> {
  const { stages, locatedRecord, pauses, atPause } = work
  const context = { ...contextOf(session, options), locatedRecord, pauses, atPause }
  const outcome = await converge(stages, providerFor(work), context)
  // Each restart of the leader has handed its role over.
  if (session.restarted.size > 0) session.wantsLeaderBack?.(session, outcome.observed)
  return outcome
}

/** Returns a provider that also has the probes of the steps, and the further reasons to refuse. */
export function providerFor<W, T>({ provider, stages, check, guard }: Work<W, T>): Provider<W, ObservedState, T> {
  const probes = playbookProbes(stages)
  return {
    ...provider,
    probes: (host, when) => [...provider.probes(host, when), ...probes],
    check: (observed) => [...provider.check(observed), ...(check?.(observed) ?? [])],
    guard: (...about) => guard?.(...about) ?? provider.guard(...about),
  }
}

/**
 * Applies a wave, a batch of changes that the caller has planned itself, and returns their failures. `number` is the
 * number of the wave in the output. The caller holds the locks and checks the quorum. `fence` proves to the hosts that
 * it holds the locks, and is undefined only for scripts that take a lock of their own.
 */
export async function applyWave<S>(
  session: Session,
  wave: Wave<S>,
  number: number,
  { connections, fence }: Pick<RunContext, 'connections'> & { fence: RunContext['fence'] | undefined } = session,
): Promise<DeployError[]> {
  return (await apply({ ...contextOf(session), connections, fence, probes: () => [] }, wave, number)).failures
}

/** Works like `applyWave`, and runs the probes in the same command, after the changes. */
export function applyWaveAndRead<S>(
  session: Session,
  wave: Wave<S>,
  probes: Observer['probes'],
  number = 1,
): Promise<Applied<S>> {
  return apply({ ...contextOf(session), probes }, wave, number)
}
