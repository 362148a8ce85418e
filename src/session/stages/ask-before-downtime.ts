import type { DesiredState, EtcdStage } from '#desired/state.ts'
import { narrow, nextWave, stageAt } from '#engine/plan.ts'
import type { Problem } from '#engine/problem.ts'
import { refuseUnlessAllowed } from '#engine/refuse.ts'
import { quorumOf } from '#etcd/quorum.ts'
import { areAllHealthy } from '#observe/all-healthy.ts'
import type { ObservedState } from '#observe/state.ts'
import type { ChangeOptions } from '../options.ts'
import type { Session } from '../session.ts'
import type { ClusterProvider } from './etcd-provider.ts'

/**
 * In a cluster that can spare no member, asks about the downtime of a later restart before the first change. If a
 * member is not healthy, the changes before that restart may repair it, so the engine asks only right before the
 * restart.
 */
export function askingBeforeDowntime(
  provider: ClusterProvider,
  stages: readonly EtcdStage[],
  { ask, on }: Pick<Session, 'ask' | 'on'>,
  options: Pick<ChangeOptions, 'allowDowntime'>,
): ClusterProvider {
  // The user may agree after the run has begun, here or at a pause.
  const guard: ClusterProvider['guard'] = (...about) => {
    const refusal = provider.guard(...about)
    return options.allowDowntime === true && refusal?.allowedBy !== undefined ? undefined : refusal
  }
  let isFirst = true
  const prepare: ClusterProvider['prepare'] = async (observed, preparation) => {
    const desired = await provider.prepare(observed, preparation)
    if (desired === undefined || preparation.purpose !== 'apply' || !isFirst) return desired
    isFirst = false
    const { length } = desired.cluster.nodes
    if (length > quorumOf(length) || !areAllHealthy(desired.cluster, observed)) return desired
    const refusal = firstRefusal(guard, stages, on, { desired, observed })
    if (refusal?.allowedBy === undefined) return desired
    await refuseUnlessAllowed(ask, refusal)
    options.allowDowntime = true
    return desired
  }
  return { ...provider, guard, prepare }
}

/**
 * Predicts the waves up to the first one that stops a member. The prediction ends at a stage with a target, because the
 * desired state of that stage is not known yet.
 */
function firstRefusal(
  guard: ClusterProvider['guard'],
  stages: readonly EtcdStage[],
  on: Session['on'],
  { desired, observed }: { desired: DesiredState; observed: ObservedState },
): Problem | undefined {
  let predicted = observed
  for (const stage of stages.slice(stageAt(stages, desired, observed))) {
    if (stage.target !== undefined) return undefined
    for (let waves = 0; waves < maxWaves; waves++) {
      const atStage = stage.desired?.(desired, predicted) ?? desired
      const wave = nextWave(narrow(stage.steps, on), atStage, predicted)
      if (wave.length === 0) break
      const down = wave.find(({ takesDown }) => takesDown !== undefined)
      if (down !== undefined) return guard(down, atStage, predicted)
      predicted = wave.reduce((state, change) => change.predict(state), predicted)
    }
    if (stage.pause !== undefined) return undefined
  }
  return undefined
}

/** The predictions of a user's playbook may never end. */
const maxWaves = 20
