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
 * The quorum check (`guard`) normally runs right before each restart, when files have been changed already. This wraps
 * the provider, which gives the engine its desired state and checks, so that a foreseeable refusal comes before the
 * first change, and the user can allow the downtime then.
 *
 * It predicts the restarts and checks them if stopping one member would lose the quorum, or if a link (the connection
 * between two members) is down. If a member is unhealthy, the run may repair it first, so only the links are checked.
 */
export function askingBeforeDowntime(
  provider: ClusterProvider,
  stages: readonly EtcdStage[],
  { ask, on: selectedNodes }: Pick<Session, 'ask' | 'on'>,
  options: Pick<ChangeOptions, 'allowDowntime'>,
): ClusterProvider {
  // Read `allowDowntime` at each check: the user may allow downtime after the run has begun, here or at a pause.
  const guard: ClusterProvider['guard'] = (...about) => {
    const refusal = provider.guard(...about)
    return options.allowDowntime === true && refusal?.allowedBy !== undefined ? undefined : refusal
  }
  let needsCheck = true
  const prepare: ClusterProvider['prepare'] = async (observed, preparation) => {
    const desired = await provider.prepare(observed, preparation)
    if (desired === undefined || preparation.purpose !== 'apply' || !needsCheck) return desired
    needsCheck = false
    const stopsIn = (state: ObservedState): EtcdChange[] =>
      predictStops(stages, selectedNodes, { desired, observed: state }).map(({ stop }) => stop)
    const [linkProblem] = checkLinksAhead(desired.cluster, observed, stopsIn)
    if (linkProblem !== undefined) throw linkProblem.error
    if (!mayBeRefused(desired.cluster, selectedNodes, observed)) return desired
    // A prediction does not know the links of the members that it has restarted, so check the observed state too.
    // The steps before a restart may repair any file, which a prediction does not show.
    const refusals = predictStops(stages, selectedNodes, { desired, observed }).flatMap(({ stop, predicted }) => {
      // Every absolute path lies within the empty one.
      const repairing = { ...stop, repairs: [''] }
      return guard(repairing, desired, predicted) ?? guard(repairing, desired, observed) ?? []
    })
    // `allowedBy` is the flag that overrides a refusal. Report one without such a flag first, as consent would not
    // help.
    const refusal = refusals.find(({ allowedBy }) => allowedBy === undefined) ?? refusals[0]
    if (refusal === undefined) return desired
    await refuseUnlessAllowed(ask, refusal)
    options.allowDowntime = true
    return desired
  }
  return { ...provider, guard, prepare }
}

/**
 * Whether a refusal can be foreseen now: the members are healthy, but quorum needs all of them, or a link is broken.
 */
function mayBeRefused(cluster: Cluster, selectedNodes: Session['on'], observed: ObservedState): boolean {
  const { nodes } = cluster
  if (nodes.length <= quorumOf(nodes.length)) return areAllHealthy(cluster, observed)
  const targets = nodes.filter(
    ({ name }) => selectedNodes?.has(name) !== false && reached(observed, name) !== undefined,
  )
  // A missing connection does not count as a broken link, as the first restart may establish it.
  const hasBrokenLink = failedLinks(cluster, observed).some(({ cause }) => cause !== 'no connection')
  return hasBrokenLink && areAllHealthy({ nodes: targets }, observed)
}

interface PredictedStop {
  stop: EtcdChange
  /** The predicted state right before the stop. */
  predicted: ObservedState
}

/**
 * Predicts the changes that stop a member, by simulating the run one batch of changes (wave) after the other. The
 * prediction ends at a pause, and at a stage with a `target`, such as a stage of a CA rotation, because its desired
 * state is not known yet. Commands with such stages call `confirmQuorumImpact` instead.
 */
function predictStops(
  stages: readonly EtcdStage[],
  selectedNodes: Session['on'],
  { desired, observed }: { desired: DesiredState; observed: ObservedState },
): PredictedStop[] {
  const stops: PredictedStop[] = []
  let predicted = observed
  for (const stage of stages.slice(stageAt(stages, desired, observed))) {
    if (stage.target !== undefined) break
    for (let waves = 0; waves < maxWaves; waves++) {
      const wave = nextWave(
        narrow(stage.steps, selectedNodes),
        stage.desired?.(desired, predicted) ?? desired,
        predicted,
      )
      if (wave.length === 0) break
      for (const stop of wave) if (stop.takesDown !== undefined) stops.push({ stop, predicted })
      predicted = wave.reduce((state, change) => change.predict(state), predicted)
    }
    if (stage.pause !== undefined) break
  }
  return stops
}

/** Limits the prediction, as the steps of a user's playbook may never converge. */
const maxWaves = 20
