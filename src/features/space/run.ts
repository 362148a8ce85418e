import { DeployError } from '#base/errors.ts'
import type { EtcdChange, EtcdStage } from '#desired/state.ts'
import type { Problem } from '#engine/problem.ts'
import type { NodeName } from '#inventory/model.ts'
import { reached, type ObservedState, type ReachedHost } from '#observe/state.ts'
import type { ChangeOptions } from '#session/options.ts'
import type { Session } from '#session/session.ts'
import { applyStages } from '#session/stages/apply.ts'
import type { ChangeRun } from '#session/stages/cluster-change.ts'
import { openProvider } from '#session/stages/etcd-provider.ts'
import { checkDefrag, checkNotCorrupt } from './checks.ts'
import { defragsIn } from './steps.ts'

export interface Reclaiming {
  session: Session
  options: ChangeOptions
  change: ChangeRun
  /** The state before the first change. */
  before: ObservedState
}

type StepsByStage = Record<string, EtcdStage['steps']>

/** Changes the members that run. Whatever is wrong with the hosts of the others does not stop the repair. */
export function onRunning(run: Reclaiming, stepsByStage: StepsByStage): Promise<ObservedState> {
  const running = run.session.cluster.nodes.filter(({ name }) => runs(reached(run.before, name)))
  return applyOn(
    run,
    running.map(({ name }) => name),
    stepsByStage,
  )
}

/**
 * Applies steps to stopped members, and returns the last observed state. A failure is only a warning, because its cause
 * may be the reason why the member is stopped.
 */
export async function onStopped(
  run: Reclaiming,
  names: readonly NodeName[],
  stepsByStage: StepsByStage,
): Promise<ObservedState | undefined> {
  const { emit, signal } = run.session
  let observed: ObservedState | undefined
  for (const name of names) {
    try {
      observed = await applyOn(run, [name], stepsByStage)
    } catch (error) {
      if (signal.aborted || !(error instanceof DeployError)) throw error
      const { message, answered, next } = error
      emit({ type: 'warning', host: name, message: answered ? `${message}: ${answered}` : message, next })
    }
  }
  return observed
}

async function applyOn(
  run: Reclaiming,
  names: readonly NodeName[],
  stepsByStage: StepsByStage,
): Promise<ObservedState> {
  const session = { ...run.session, on: new Set(names) }
  const { cluster } = session
  // No stage counts as reached in advance: whether it has work shows only after the stage before it.
  const stages = Object.entries(stepsByStage).flatMap(([name, steps]) =>
    steps.length === 0 ? [] : [{ name, steps, reached: () => false }],
  )
  const provider = await openProvider(session, run.change)
  const guard = (next: EtcdChange, _: unknown, observed: ObservedState): Problem | undefined =>
    defragsIn([next]).flatMap(({ name }) => checkDefrag(cluster, name, observed))[0]
  return (await applyStages(session, { stages, provider, check: checkNotCorrupt, guard }, run.options)).observed
}

/** Whether the member runs. A process alone is no proof, because a member in a crash loop has one at times. */
function runs(on: ReachedHost | undefined): boolean {
  return on?.process !== undefined && (on.unit.active === 'active' || on.unit.restarts === 0)
}
