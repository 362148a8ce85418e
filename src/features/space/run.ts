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

/** One run of `space --reclaim`. */
export interface Reclaiming {
  session: Session
  options: ChangeOptions
  /** What this run checks and may write, where that differs from `up`. */
  change: ChangeRun
  /** The state before the first change. */
  before: ObservedState
}

/** The stages in their order: the name of each, as the user sees it, and its steps. */
type StepsByStage = Record<string, EtcdStage['steps']>

/**
 * Applies steps to the running members only, so that a problem on the host of a stopped member cannot block the repair.
 */
export function onRunning(run: Reclaiming, stepsByStage: StepsByStage): Promise<ObservedState> {
  const running = run.session.cluster.nodes.filter(({ name }) => isRunning(reached(run.before, name)))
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
  // As with `--on`, only these hosts are changed, and problems of the others do not stop the run.
  const session = { ...run.session, on: new Set(names) }
  const { cluster } = session
  // The engine skips the stages whose goal is `reached`. None is skipped here, because the work of a stage is known
  // only after the stage before it.
  const stages = Object.entries(stepsByStage).flatMap(([name, steps]) =>
    steps.length === 0 ? [] : [{ name, steps, reached: () => false }],
  )
  // The provider gives the engine all that is specific to etcd: how to read the hosts, the desired state and the
  // checks.
  const provider = await openProvider(session, run.change)
  // Check the disk space again right before each defragmentation.
  const guard = (next: EtcdChange, _: unknown, observed: ObservedState): Problem | undefined =>
    defragsIn([next]).flatMap(({ name }) => checkDefrag(cluster, name, observed))[0]
  return (await applyStages(session, { stages, provider, check: checkNotCorrupt, guard }, run.options)).observed
}

/** Whether the member runs. A process alone is no proof, because a member in a crash loop has one at times. */
function isRunning(hostState: ReachedHost | undefined): boolean {
  return hostState?.process !== undefined && (hostState.unit.active === 'active' || hostState.unit.restarts === 0)
}
