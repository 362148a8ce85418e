import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { sameSeries } from '#etcd/releases/versions.ts'
import type { Cluster } from '#inventory/model.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { recordNames } from '#preflight/unfinished.ts'
import type { StatusWarning } from '#session/status-section.ts'

/** Finds a downgrade that `etcdctl downgrade enable` has begun. etcd ends it once all members run the lower release. */
export function downgradeWarnings(
  cluster: Cluster,
  observed: ObservedState,
  unfinished: OperationRecord | undefined,
): StatusWarning[] {
  if (recordNames(unfinished).includes('upgrade')) return []
  const warnings = reachedHosts(observed).flatMap(([host, { etcd }]) => {
    const status = etcd?.healthy === true ? etcd.status : undefined
    if (status?.downgradeTo === undefined || sameSeries(status.version, status.downgradeTo)) return []
    return {
      host: undefined,
      code: 'downgrade-enabled',
      message: `a downgrade to ${status.downgradeTo} was enabled without etcd-deploy, and keeps the cluster at that version`,
      next: [`cancel it: ${suggest`exec --sudo --on ${host} -- ${layoutOf(cluster).wrapper} downgrade cancel`}`],
      severity: 'attention' as const,
    }
  })
  return warnings.slice(0, 1)
}
