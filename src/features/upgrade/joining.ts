import { durationMs } from '#base/duration.ts'
import type { EtcdStep } from '#desired/state.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { atLeast, compareVersions, sameSeries } from '#etcd/releases/versions.ts'
import type { Cluster } from '#inventory/model.ts'
import { isHealthy } from '#observe/members.ts'
import { reachedHosts, type ObservedState } from '#observe/state.ts'
import { appliedCluster } from '#session/applied.ts'
import type { JoinRules } from '#session/operation/recorded.ts'
import type { Session } from '#session/session.ts'
import { withRelease } from './edit-release.ts'
import { upgradeProbe } from './probe.ts'
import { recordedUpgradePath, type UpgradePath } from './upgrade-path.ts'

/**
 * The rules for a member that joins during an unfinished upgrade. It gets a release that other members run, and the
 * resumed upgrade then upgrades it. `others` is the state of the hosts of these members.
 */
export async function joiningUpgrade(
  session: Session,
  record: OperationRecord,
  others: ObservedState,
): Promise<JoinRules> {
  const upgradePath = recordedUpgradePath(record)
  const version = releaseToJoin(upgradePath, others) ?? session.cluster.version
  // `translated` has the settings under their names in that release. `applied` is the inventory as it was last applied.
  const [{ cluster: translated }, { cluster: applied }] = await Promise.all([
    withRelease(session, version),
    session.state.openPki().then((store) => appliedCluster(session.cluster, store)),
  ])
  // If `binaries` is a local file or directory, it may have only the new release by now, so use the last applied value.
  const { binaries } = version !== session.cluster.version && applied.version === version ? applied : session.cluster
  // The join works with this cluster instead of the inventory's, which already names the target of the upgrade.
  const clusterDuring = (cluster: Cluster): Cluster => ({
    ...cluster,
    version,
    binaries,
    nodes: cluster.nodes.map((node) => ({
      ...node,
      settings: (translated.nodes.find(({ name }) => name === node.name) ?? node).settings,
    })),
  })
  return {
    change: { mixesReleases: true, probes: [upgradeProbe], clusterDuring },
    // `add` wraps the step that adds the member to etcd's member list.
    ...(upgradePath.downgrade !== undefined &&
      !atLeast(version, '3.6') && { add: (step) => [afterDowngradeCheck(step, translated)] }),
    note: (name) => `${name} joins with etcd ${version}, which other members run`,
  }
}

/**
 * Chooses the lowest running release in an upgrade, and the highest in a downgrade, because a new member may have to
 * replay the whole raft log. In an upgrade, the next release can fail on old entries. In a downgrade, the lower release
 * stops at the entry that once raised the cluster's version.
 */
function releaseToJoin({ from, to, downgrade }: UpgradePath, others: ObservedState): string | undefined {
  const running = reachedHosts(others)
    .flatMap(([, hostState]) => (isHealthy(hostState) ? (hostState.etcd?.status?.version ?? []) : []))
    .filter((version) => sameSeries(version, from) || sameSeries(version, to))
  return running.toSorted(compareVersions).at(downgrade === undefined ? 0 : -1)
}

/**
 * Waits before a member is added, so that the leader can end a finished downgrade. etcd 3.5 neither shows a downgrade
 * nor has a command to end it. Its leader ends it at its next check, by default within five seconds, but only while all
 * members answer, which a new one does not.
 */
function afterDowngradeCheck(add: EtcdStep, { nodes }: Cluster): EtcdStep {
  const intervalsMs = nodes.map(
    ({ settings }) => durationMs(settings['experimental-downgrade-check-time'] ?? '') ?? 5000,
  )
  const waitS = 3 + Math.ceil(Math.max(...intervalsMs) / 1000)
  return {
    ...add,
    next: (desired, observed) =>
      add.next(desired, observed).map((change) => ({
        ...change,
        script: { ...change.script, text: `sleep ${waitS}\n${change.script.text}` },
        timeoutMs: change.timeoutMs + 1000 * waitS,
      })),
  }
}
