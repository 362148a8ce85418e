import { DeployError, DeployErrors } from '#base/errors.ts'
import type { DesiredState, EtcdChange, StageTarget } from '#desired/state.ts'
import { allWaves, stageAt } from '#engine/plan.ts'
import type { Stage } from '#engine/playbook.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import type { KnownOperation } from '#session/operation/recorded.ts'
import type { EtcdProvider } from '#session/stages/etcd-provider.ts'

/**
 * Drift is the difference between the hosts and the inventory: the changes that `up` would make on the reachable hosts,
 * or its reasons to refuse. `not-seen` means that it could not be computed.
 */
export type ObservedDrift =
  | { kind: 'seen'; changes: DriftChange[]; refused: DeployError[] }
  | { kind: 'not-seen'; why: string; cause?: DeployError | undefined }

type DriftChange = Pick<EtcdChange, 'host' | 'what' | 'why' | 'takesDown'>

interface DriftContext {
  provider: EtcdProvider
  /** The stages of `up`. */
  stages: readonly Stage<DesiredState, ObservedState>[]
  hasPki: boolean
  /** The target of the current stage of an unfinished operation. */
  target?: StageTarget | undefined
}

export async function observeDrift(
  { provider, stages, hasPki, target }: DriftContext,
  observed: ObservedState,
): Promise<ObservedDrift> {
  if (reachedHosts(observed).length === 0) return { kind: 'not-seen', why: 'no host could be read' }
  let desired: DesiredState | undefined
  try {
    desired = await provider.prepare(observed, { purpose: 'plan', ...(target === undefined ? {} : { target }) })
  } catch (error) {
    const problems = problemsOf(error)
    // Without pki/, the desired certificates are unknown.
    if (!hasPki) return { kind: 'not-seen', why: problems[0]?.message ?? '', cause: problems[0] }
    return { kind: 'seen', changes: [], refused: problems }
  }
  if (desired === undefined) return { kind: 'not-seen', why: 'the desired state could not be computed' }
  const allProblems = [...provider.check(observed), ...provider.checkDesired(desired, observed)]
  const refused = allProblems
    .filter(({ warning, error }) => warning === undefined && isReached(observed, error))
    .map(({ error }) => error)
  if (refused.length > 0) return { kind: 'seen', changes: [], refused }
  const changes = stages.flatMap((stage) => allWaves(stage, desired, observed)).flat()
  // A change that only waits for a member is no drift.
  return { kind: 'seen', refused: [], changes: changes.filter(({ waits }) => waits === undefined) }
}

/** Returns false for problems of unreachable hosts, which the status reports separately. */
function isReached(observed: ObservedState, { host }: DeployError): boolean {
  return host === undefined || observed.hosts.get(host)?.kind !== 'unreachable'
}

function problemsOf(error: unknown): DeployError[] {
  if (error instanceof DeployErrors) return error.problems
  if (error instanceof DeployError) return [error]
  throw error
}

export interface OperationProgress {
  /** Describes the current stage and, during a pause, what the user must do. */
  text: string
  /** The target that the hosts are compared with during this stage. */
  target: StageTarget | undefined
}

/** Finds the current stage of an operation from the observed state. */
export function currentStage(
  { stages }: KnownOperation,
  desired: DesiredState,
  observed: ObservedState,
): OperationProgress {
  const doneCount = stageAt(stages, desired, observed)
  const previous = stages[doneCount - 1]
  const current = stages[doneCount]
  const count = `of ${stages.length}`
  if (current === undefined) return { text: 'all stages are done', target: previous?.target }
  // A stage with `pause` is followed by a wait for the user, which lasts until the next stage has begun.
  const isRunning =
    previous === undefined || previous.pause === undefined || current.begun?.(desired, observed) === true
  if (isRunning) return { text: `in stage ${doneCount + 1} ${count}: ${current.name}`, target: current.target }
  return {
    text: `stage ${doneCount} ${count} is done: ${previous.name}; now ${previous.pause}`,
    target: previous.target,
  }
}
