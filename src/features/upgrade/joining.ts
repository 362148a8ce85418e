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
import { wayRecorded, type UpgradePath } from './upgrade-path.ts'

/** A member that joins during an upgrade gets a release that the others run. The resumed upgrade then changes it. */
export async function joiningUpgrade(
  session: Session,
  record: OperationRecord,
  others: ObservedState,
): Promise<JoinRules> {
  const way = wayRecorded(record)
  const version = releaseToJoin(way, others) ?? session.cluster.version
  const [{ cluster: translated }, { cluster: applied }] = await Promise.all([
    withRelease(session, version),
    appliedCluster(session.cluster, await session.state.openPki()),
  ])
  // A file or folder in the inventory may have only the new release by now.
  const { binaries } = version !== session.cluster.version && applied.version === version ? applied : session.cluster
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
    ...(way.downgrade !== undefined && !atLeast(version, '3.6') && { add: (step) => [afterDowngradeCheck(step)] }),
    note: (name) => `${name} joins with etcd ${version}, which other members run`,
  }
}

/**
 * A new member may have to replay the whole log. In an upgrade, the next release can fail on old entries. In a
 * downgrade, the lower release stops at the entry that once raised the cluster's version.
 */
function releaseToJoin({ from, to, downgrade }: UpgradePath, others: ObservedState): string | undefined {
  const running = reachedHosts(others)
    .flatMap(([, on]) => (isHealthy(on) ? (on.etcd?.status?.version ?? []) : []))
    .filter((version) => sameSeries(version, from) || sameSeries(version, to))
  return running.toSorted(compareVersions).at(downgrade === undefined ? 0 : -1)
}

/**
 * etcd 3.5 neither shows a downgrade nor has a command to end it. Its leader ends it within five seconds, but only while
 * all members answer, which a new one does not.
 */
function afterDowngradeCheck(add: EtcdStep): EtcdStep {
  return {
    ...add,
    next: (desired, observed) =>
      add.next(desired, observed).map((change) => ({
        ...change,
        script: { ...change.script, text: `sleep 8\n${change.script.text}` },
      })),
  }
}
