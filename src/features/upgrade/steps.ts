import { shellFile } from '#base/shell-file.ts'
import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { DesiredMember, DesiredState, EtcdChange, EtcdStep } from '#desired/state.ts'
import { quorumOf } from '#etcd/quorum.ts'
import { atLeast, minorSeries, sameSeries } from '#etcd/releases/versions.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { isHealthy, memberHost, voters } from '#observe/members.ts'
import { reached, reachedHosts, withFiles, withHost, type ReachedHost, type ObservedState } from '#observe/state.ts'
import { pushed } from '#steps/binaries.ts'
import { restartStep, whereItDiffers, type Restart } from '#steps/rolling-restart.ts'
import { releaseOf } from './upgrade-path.ts'

/**
 * Upgrades running members one at a time, the leader last. Each member gets the staged binaries at its restart, and is
 * rolled back if it fails to start.
 */
export const upgradeMembers = upgradeStep('another release', (member, on, desired, observed) => {
  if (on.process === undefined) return undefined
  return releaseReason(desired.cluster, on) ?? whereItDiffers.reasonFor(member, on, desired, observed)
})

/**
 * Upgrades stopped members without starting their old release first, because that release may be the reason why they do
 * not run. This needs enough other running members for a quorum. A stopped cluster is started first.
 */
export const upgradeStopped = upgradeStep(
  'another release for those that are down',
  (member, on, { cluster }, observed) => {
    if (!isDown(on)) return undefined
    const all = voters(cluster, observed)
    const others = all.filter(
      ({ name }) => name !== member.node.name && memberHost(cluster, name, observed)?.process !== undefined,
    )
    if (others.length + 1 < quorumOf(all.length)) return undefined
    return releaseReason(cluster, on) ?? brokenReason(cluster, on)
  },
)

/** Excludes members that are starting for the first time, because the quorum may already need their vote. */
function isDown(on: ReachedHost): boolean {
  // systemd 219 does not count restarts.
  const hasCrashed = on.unit.active !== 'active' && (on.unit.restarts > 0 || on.unit.sub === 'auto-restart')
  return !isHealthy(on) && (on.process === undefined || hasCrashed)
}

function upgradeStep(name: string, reasonFor: Restart['reasonFor']): EtcdStep {
  return restartStep({ name, replaces: whereItDiffers.replaces, reasonFor, alter: toNewRelease })
}

function toNewRelease(
  change: EtcdChange,
  _: DesiredMember,
  desired: DesiredState,
  observed: ObservedState,
): EtcdChange {
  const { cluster } = desired
  const { host } = change
  const oldRelease = oldReleaseOn(cluster, observed, host)
  const isOneWay =
    oldRelease !== undefined &&
    !atLeast(oldRelease, minorSeries(cluster.version)) &&
    !canRollBack(cluster, observed, host)
  // With `binaries: { installed }`, nothing is staged.
  const isWaiting = reached(observed, host)?.upgrade?.waiting === cluster.version
  return withRelease(cluster, isWaiting ? withStagedBinaries(desired, change, isOneWay) : change, {
    oldRelease,
    isOneWay,
  })
}

function oldReleaseOn(cluster: Cluster, observed: ObservedState, host: NodeName): string | undefined {
  const on = reached(observed, host)
  const release = on && releaseOf(cluster, on)
  return release === cluster.version ? undefined : release
}

function releaseReason(cluster: Cluster, on: ReachedHost): string | undefined {
  const release = releaseOf(cluster, on)
  return release === undefined || release === cluster.version
    ? undefined
    : `it has etcd ${release} instead of ${cluster.version}`
}

/** Staged binaries for a host that already reports this release mean that its current ones are damaged. */
function brokenReason({ version }: Cluster, { upgrade }: ReachedHost): string | undefined {
  return upgrade?.waiting === version ? `its binaries are not those of etcd ${version}` : undefined
}

/** Returns true if other members still run the old minor version. Only then can the member be rolled back. */
function canRollBack({ version }: Cluster, observed: ObservedState, host: NodeName): boolean {
  return reachedHosts(observed).some(
    ([name, { etcd }]) => name !== host && etcd?.status !== undefined && !sameSeries(etcd.status.version, version),
  )
}

function withStagedBinaries({ cluster, members }: DesiredState, change: EtcdChange, isOneWay: boolean): EtcdChange {
  const { etcd, etcdctl, etcdutl, binarySums, nextDir } = layoutOf(cluster)
  const [transferee = '', replaced = '', ...access] = change.script.args ?? []
  const kept = [etcd, etcdctl, etcdutl, binarySums, replaced].join(' ').trim()
  return {
    ...change,
    script: {
      ...change.script,
      text: upgradeMember,
      args: [isOneWay ? 'yes' : '', nextDir, binarySums, transferee, kept, ...access],
    },
    predict: (before) =>
      withHost(change.predict(before), change.host, (now) => ({
        files: withFiles(now, pushed(cluster, members.get(change.host)?.binaries ?? [])),
      })),
  }
}

function withRelease(
  { version, nodes }: Cluster,
  change: EtcdChange,
  { oldRelease, isOneWay }: { oldRelease: string | undefined; isOneWay: boolean },
): EtcdChange {
  const { host } = change
  const isAlone = nodes.length === 1
  return {
    ...change,
    what: `restart the member with etcd ${version}`,
    explain: (failure) => {
      const facts = change.explain?.(failure) ?? { message: `etcd ${version} did not start`, host }
      const isBack = failure.stdout.includes('#@ rolled-back healthy')
      const others = isAlone
        ? []
        : [
            `if it cannot run this release: ${suggest`member remove ${host}`}, ${suggest`upgrade`}, ${suggest`member add ${host}`}`,
          ]
      const back = oldRelease === undefined ? [] : [`to roll back all members: ${suggest`upgrade ${oldRelease}`}`]
      return {
        ...facts,
        next: [
          ...[facts.next ?? []].flat(),
          `to resume after fixing the cause: ${suggest`upgrade`}`,
          ...(isOneWay && !isBack ? others : back),
        ],
      }
    },
    predict: (before) =>
      withHost(change.predict(before), host, ({ etcd, upgrade }) => ({
        etcd: etcd && { ...etcd, status: etcd.status && { ...etcd.status, version } },
        upgrade: upgrade && { ...upgrade, waiting: undefined, installed: version },
      })),
  }
}

export const upgradeMember = shellFile(import.meta.url, './upgrade-member.sh')
