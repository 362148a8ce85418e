import { suggest } from '#base/suggest.ts'
import type { OperationRecord } from '#engine/operation.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { reachedHosts, type ObservedState, type ReachedHost } from '#observe/state.ts'
import { finishLine, progressOnHosts, type ChangesSoFar, type RecordedOperation } from '#session/operation/recorded.ts'
import type { ClusterChange } from '#session/stages/cluster-change.ts'
import { joiningUpgrade } from './joining.ts'
import { upgradeProbe } from './probe.ts'
import { releaseOf, recordedUpgradePath } from './upgrade-path.ts'

export const upgrading: ClusterChange = { mixesReleases: true, turnsOnProtections: true, probes: [upgradeProbe] }

export const recordedUpgrade = {
  stages: async (record) => {
    const { default: playbook } = await import('../../../playbooks/upgrade.ts')
    return { stages: playbook(recordedUpgradePath(record)).stages, running: upgrading }
  },
  progress: upgradeProgress,
  joining: joiningUpgrade,
} satisfies RecordedOperation

function upgradeProgress(cluster: Cluster, operation: OperationRecord, observed: ObservedState): ChangesSoFar {
  const { from, to, downgrade } = recordedUpgradePath(operation)
  const next = [finishLine(operation), `or roll back: ${suggest`upgrade ${from}`}`]
  if (downgrade === 'begun' && reachedHosts(observed).some(([, { etcd }]) => etcd?.status?.downgradeTo !== undefined))
    return { kind: 'changed', why: 'etcd has enabled the downgrade', next }
  return progressOnHosts(
    cluster,
    observed,
    (hostState, name) => releaseOf(cluster, hostState) === to || wasRestartedForSnapshots(cluster, name, hostState),
    (names) => ({ why: `${names} has already restarted for etcd ${to}`, next }),
  )
}

/**
 * Whether the member runs with the `snapshot-count` that `restartWithFrequentSnapshots` sets, although the inventory does not set it.
 */
function wasRestartedForSnapshots({ nodes }: Cluster, name: NodeName, { process }: ReachedHost): boolean {
  const configuredCount = nodes.find((node) => node.name === name)?.settings['snapshot-count']
  return process?.environment['ETCD_SNAPSHOT_COUNT'] === '100' && String(configuredCount) !== '100'
}
