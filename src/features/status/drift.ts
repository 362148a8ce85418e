import { DeployError, DeployErrors } from '#base/errors.ts'
import type { DesiredState, EtcdChange, StageTarget } from '#desired/state.ts'
import { allWaves, stageAt } from '#engine/plan.ts'
import type { Stage } from '#engine/playbook.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import type { KnownOperation } from '#session/operation/recorded.ts'
import type { EtcdProvider } from '#session/stages/etcd-provider.ts'

/** The changes that `up` would make on the reachable hosts. */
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
  const found = [...provider.check(observed), ...provider.checkDesired(desired, observed)]
  const refused = found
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
  const reached = stageAt(stages, desired, observed)
  const [before, at] = [stages[reached - 1], stages[reached]]
  const count = `of ${stages.length}`
  if (at === undefined) return { text: 'all stages are done', target: before?.target }
  const isRunning = before === undefined || before.pause === undefined || at.begun?.(desired, observed) === true
  if (isRunning) return { text: `in stage ${reached + 1} ${count}: ${at.name}`, target: at.target }
  return { text: `stage ${reached} ${count} is done: ${before.name}; now ${before.pause}`, target: before.target }
}
