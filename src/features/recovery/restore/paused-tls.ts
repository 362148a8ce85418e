import { acceptsHttp, withTlsStage } from '#features/certificates/api.ts'
import type { Cluster } from '#inventory/model.ts'
import { reachedHosts } from '#observe/state.ts'
import { isRestore } from '#preflight/typed-operation.ts'
import type { BeforeRun } from '#session/operation/run.ts'

/**
 * Before `tls enable` has passed its pause, clients may still use http, so the new cluster must accept it too, and the
 * operation stays open. Once a member has closed http, the restore completes the operation instead.
 */
export function duringTlsEnable<Found extends BeforeRun>(
  cluster: Cluster,
  beforeRun: Found,
): { found: Found; asRestored(cluster: Cluster): Cluster } {
  const { suspended, unfinished, observed } = beforeRun
  if (suspended?.name !== 'tls enable') return { found: beforeRun, asRestored: (each) => each }
  const answers = reachedHosts(observed).flatMap(([, hostState]) => acceptsHttp(cluster, hostState) ?? [])
  // An interrupted restore may have removed the settings of all hosts, but its record has kept the decision.
  const isDecided =
    unfinished !== undefined && isRestore(unfinished) && (unfinished.claimed ?? suspended.claimed) !== true
  const keepsHttp = cluster.tls.mode !== 'off' && (isDecided || (answers.length > 0 && answers.every(Boolean)))
  return keepsHttp
    ? { found: beforeRun, asRestored: (each) => withTlsStage(each, 'TLS between members') }
    : { found: { ...beforeRun, suspended: undefined }, asRestored: (each) => each }
}
