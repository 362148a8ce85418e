import type { DesiredState, EtcdChange, EtcdStage } from '#desired/state.ts'
import { narrow, nextWave, stageAt } from '#engine/plan.ts'
import { refuseUnlessAllowed } from '#engine/refuse.ts'
import { quorumOf } from '#etcd/quorum.ts'
import type { Cluster } from '#inventory/model.ts'
import { areAllHealthy } from '#observe/all-healthy.ts'
import { failedLinks } from '#observe/network/failed-links.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { checkLinksAhead } from '#preflight/quorum/links-ahead.ts'
import type { ChangeOptions } from '../options.ts'
import type { Session } from '../session.ts'
import type { ClusterProvider } from './etcd-provider.ts'

/**
 * Makes the quorum check of later restarts before the first change, if the cluster can spare no member, or if a link is
 * down. If a member is not healthy, the changes before a restart may repair it, so only the links are checked now,
 * and the rest right before the restart.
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
    const stopsIn = (state: ObservedState): EtcdChange[] =>
      stopsOf(stages, on, { desired, observed: state }).map(({ stop }) => stop)
    const [ahead] = checkLinksAhead(desired.cluster, observed, stopsIn)
    if (ahead !== undefined) throw ahead.error
    if (!mayBeRefused(desired.cluster, on, observed)) return desired
    // A prediction knows the members, but not the links of those that it has restarted.
    const refusals = stopsOf(stages, on, { desired, observed }).flatMap(
      ({ stop, predicted }) => guard(stop, desired, predicted) ?? guard(stop, desired, observed) ?? [],
    )
    const refusal = refusals.find(({ allowedBy }) => allowedBy === undefined) ?? refusals[0]
    if (refusal === undefined) return desired
    await refuseUnlessAllowed(ask, refusal)
    options.allowDowntime = true
    return desired
  }
  return { ...provider, guard, prepare }
}

function mayBeRefused(cluster: Cluster, on: Session['on'], observed: ObservedState): boolean {
  const { nodes } = cluster
  if (nodes.length <= quorumOf(nodes.length)) return areAllHealthy(cluster, observed)
  const targets = nodes.filter(({ name }) => on?.has(name) !== false && reached(observed, name) !== undefined)
  // The first restart may give a member the connections that it lacks.
  const isCut = failedLinks(cluster, observed).some(({ cause }) => cause !== 'no connection')
  return isCut && areAllHealthy({ nodes: targets }, observed)
}

interface PredictedStop {
  stop: EtcdChange
  /** The state right before it. */
  predicted: ObservedState
}

/**
 * Predicts the changes that stop a member. The prediction ends at a stage with a target, because the desired state of
 * that stage is not known yet: such commands call `confirmQuorumImpact`.
 */
function stopsOf(
  stages: readonly EtcdStage[],
  on: Session['on'],
  { desired, observed }: { desired: DesiredState; observed: ObservedState },
): PredictedStop[] {
  const stops: PredictedStop[] = []
  let predicted = observed
  for (const stage of stages.slice(stageAt(stages, desired, observed))) {
    if (stage.target !== undefined) break
    for (let waves = 0; waves < maxWaves; waves++) {
      const wave = nextWave(narrow(stage.steps, on), stage.desired?.(desired, predicted) ?? desired, predicted)
      if (wave.length === 0) break
      for (const stop of wave) if (stop.takesDown !== undefined) stops.push({ stop, predicted })
      predicted = wave.reduce((state, change) => change.predict(state), predicted)
    }
    if (stage.pause !== undefined) break
  }
  return stops
}

/** The predictions of a user's playbook may never end. */
const maxWaves = 20
