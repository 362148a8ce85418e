import { suggest } from '#base/suggest.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { refusalOn, type Problem } from '#engine/problem.ts'
import type { Cluster } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { wrongHostProblems } from '#observe/identity.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { checkHostIsOurs } from '#preflight/data/foreign.ts'
import { notMounted, unmounted } from '#preflight/data/missing.ts'
import { checkClusterId } from '#preflight/data/other-cluster.ts'
import { firstProblems } from '#preflight/first-problems.ts'
import { withSuspended } from '#preflight/typed-operation.ts'
import type { Session } from '#session/session.ts'
import { restorationOf } from './recorded.ts'

/** Reasons not to end the members on these hosts: they may belong to another cluster or node. */
export function checkOldMembers(cluster: Cluster, observed: ObservedState, clusterId: string): Promise<Problem[]> {
  return firstProblems([
    () => checkData(cluster, observed, clusterId),
    () => checkClusterId(observed, clusterId),
    () => wrongHostProblems(cluster, observed),
  ])
}

/**
 * `recover` has stopped the surviving members. If one of them is ready again, it has found a quorum, and may have newer
 * writes than the chosen data.
 */
export function checkStillStopped(observed: ObservedState, survivors: readonly string[]): Problem[] {
  return reachedHosts(observed)
    .filter(([name, { unit }]) => survivors.includes(name) && unit.active === 'active')
    .flatMap(([name]) =>
      refusalOn(name, {
        message: 'the old cluster has had a quorum again since its data was copied',
        next: [
          `to keep the old cluster: ${suggest`recover --abort`}`,
          `if that is too late: ${suggest`snapshot save FILE`}, ${suggest`down`}, ${suggest`snapshot restore FILE`}`,
        ],
      }),
    )
}

/** Warns if this restore cancels another unfinished operation. One that is only suspended goes on afterwards. */
export function warnOfReplaced({ emit }: Session, { name, suspended, ...record }: OperationRecord): void {
  const { replaced } = restorationOf({ name, ...record })
  if (replaced === undefined || replaced.name === suspended?.name) return
  emit({
    type: 'warning',
    message: `${name} also ends the unfinished ${replaced.name}: the new cluster matches the inventory`,
    ...(suspended?.name !== 'tls enable' &&
      withSuspended(replaced).some((each) => each.name === 'tls enable') && {
        next: [
          `it accepts only TLS, so clients that still use http lose access; their settings: ${suggest`endpoints`}`,
        ],
      }),
  })
}

/** The newest data may be on a disk that is only not mounted. */
function checkData(cluster: Cluster, observed: ObservedState, clusterId: string): Problem[] {
  return reachedHosts(observed).flatMap(([name, hostState]) =>
    unmounted(clusterOn(cluster, name), hostState).length > 0
      ? notMounted(cluster, name, hostState)
      : checkHostIsOurs(cluster, name, hostState, clusterId),
  )
}
