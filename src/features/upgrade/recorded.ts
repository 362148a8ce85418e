import { suggest } from '#base/suggest.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { reachedHosts, type ObservedState, type ReachedHost } from '#observe/state.ts'
import { finishLine, progressOnHosts, type Progress, type RecordedOperation } from '#session/operation/recorded.ts'
import type { ClusterChange } from '#session/stages/cluster-change.ts'
import { joiningUpgrade } from './joining.ts'
import { upgradeProbe } from './probe.ts'
import { releaseOf, wayRecorded } from './upgrade-path.ts'

export const upgrading: ClusterChange = { mixesReleases: true, turnsOnProtections: true, probes: [upgradeProbe] }

export const recordedUpgrade = {
  stages: async (record) => {
    const { default: playbook } = await import('../../../playbooks/upgrade.ts')
    return { stages: playbook(wayRecorded(record)).stages, running: upgrading }
  },
  progress: upgradeOf,
  joining: joiningUpgrade,
} satisfies RecordedOperation

function upgradeOf(cluster: Cluster, operation: OperationRecord, observed: ObservedState): Progress {
  const { from, to, downgrade } = wayRecorded(operation)
  const next = [finishLine(operation), `or roll back: ${suggest`upgrade ${from}`}`]
  if (downgrade === 'begun' && reachedHosts(observed).some(([, { etcd }]) => etcd?.status?.downgradeTo !== undefined))
    return { kind: 'changed', why: 'etcd has enabled the downgrade', next }
  return progressOnHosts(
    cluster,
    observed,
    (on, name) => releaseOf(cluster, on) === to || wasRestartedForSnapshots(cluster, name, on),
    (names) => ({ why: `${names} has already restarted for etcd ${to}`, next }),
  )
}

/**
 * Whether the member runs with the `snapshot-count` that `snapshotOften` sets, although the inventory does not set it.
 */
function wasRestartedForSnapshots({ nodes }: Cluster, name: NodeName, { process }: ReachedHost): boolean {
  const own = nodes.find((node) => node.name === name)?.settings['snapshot-count']
  return process?.environment['ETCD_SNAPSHOT_COUNT'] === '100' && String(own) !== '100'
}
