import { shellFile } from '#base/shell-file.ts'
import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { DesiredMember, DesiredState, EtcdChange, EtcdStep } from '#desired/state.ts'
import { quorumOf } from '#etcd/quorum.ts'
import { atLeast, minorSeries, sameSeries } from '#etcd/releases/versions.ts'
import type { Cluster, NodeName } from '#inventory/model.ts'
import { isHealthy, memberHost, voters } from '#observe/members.ts'
import { reached, reachedHosts, withFiles, withHost, type ReachedHost, type ObservedState } from '#observe/state.ts'
import { predictedBinaryFiles } from '#steps/binaries.ts'
import { restartStep, restartIfOutdated, type RestartRule } from '#steps/rolling-restart.ts'
import { releaseOf } from './upgrade-path.ts'

/**
 * Upgrades running members one at a time, the leader last. Each member gets the staged binaries at its restart, and is
 * rolled back if it fails to start. Binaries are staged when they are on the host, beside those in use;
 * `upgrade.waiting` is their version.
 */
export const upgradeMembers = upgradeStep('another release', (member, hostState, desired, observed) => {
  if (hostState.process === undefined) return undefined
  // The member must restart if it has another release, or if its process differs from the inventory.
  return releaseReason(desired.cluster, hostState) ?? restartIfOutdated.reasonFor(member, hostState, desired, observed)
})

/**
 * Upgrades stopped members without starting their old release first, because that release may be the reason why they do
 * not run. A member is skipped unless it can form a quorum with the running ones: a stopped cluster must be started
 * before its upgrade.
 */
export const upgradeStopped = upgradeStep(
  'another release for those that are down',
  (member, hostState, { cluster }, observed) => {
    if (!isDown(hostState)) return undefined
    const allVoters = voters(cluster, observed)
    const runningOthers = allVoters.filter(
      ({ name }) => name !== member.node.name && memberHost(cluster, name, observed)?.process !== undefined,
    )
    if (runningOthers.length + 1 < quorumOf(allVoters.length)) return undefined
    return releaseReason(cluster, hostState) ?? damagedBinariesReason(cluster, hostState)
  },
)

/**
 * Whether the member is stopped or crashing. One that is starting normally does not count, because the quorum may
 * already need its vote.
 */
function isDown(hostState: ReachedHost): boolean {
  // Also check `auto-restart`, because systemd 219 does not count restarts.
  const hasCrashed =
    hostState.unit.active !== 'active' && (hostState.unit.restarts > 0 || hostState.unit.sub === 'auto-restart')
  return !isHealthy(hostState) && (hostState.process === undefined || hasCrashed)
}

/** A rolling restart that also writes the member's new unit and environment file. `reasonFor` selects the members. */
function upgradeStep(name: string, reasonFor: RestartRule['reasonFor']): EtcdStep {
  return restartStep({
    name,
    replaces: restartIfOutdated.replaces,
    reasonFor,
    // `up`, which usually renumbers the files, is refused during an upgrade.
    renumbersFiles: true,
    alter: toNewRelease,
  })
}

/** Turns the plain restart of a member into one with the new release. */
function toNewRelease(
  change: EtcdChange,
  _: DesiredMember,
  desired: DesiredState,
  observed: ObservedState,
): EtcdChange {
  const { cluster } = desired
  const { host } = change
  const oldRelease = oldReleaseOn(cluster, observed, host)
  // Once the last member runs the higher minor version, the old release refuses to start, so there is no rollback.
  const isOneWay =
    oldRelease !== undefined &&
    !atLeast(oldRelease, minorSeries(cluster.version)) &&
    !canRollBack(cluster, observed, host)
  // Nothing is staged if the user installs etcd on the hosts (`binaries: { installed }` in the inventory).
  const isStaged = reached(observed, host)?.upgrade?.waiting === cluster.version
  return describedAsUpgrade(cluster, isStaged ? withStagedBinaries(desired, change, isOneWay) : change, {
    oldRelease,
    isOneWay,
  })
}

function oldReleaseOn(cluster: Cluster, observed: ObservedState, host: NodeName): string | undefined {
  const hostState = reached(observed, host)
  const release = hostState && releaseOf(cluster, hostState)
  return release === cluster.version ? undefined : release
}

function releaseReason(cluster: Cluster, hostState: ReachedHost): string | undefined {
  const release = releaseOf(cluster, hostState)
  return release === undefined || release === cluster.version
    ? undefined
    : `it has etcd ${release} instead of ${cluster.version}`
}

/** For a host that has the right release already: binaries are staged there only if those in use are damaged. */
function damagedBinariesReason({ version }: Cluster, { upgrade }: ReachedHost): string | undefined {
  return upgrade?.waiting === version ? `its binaries are not those of etcd ${version}` : undefined
}

/** Returns true if other members still run the old minor version. Only then can the member be rolled back. */
function canRollBack({ version }: Cluster, observed: ObservedState, host: NodeName): boolean {
  return reachedHosts(observed).some(
    ([name, { etcd }]) => name !== host && etcd?.status !== undefined && !sameSeries(etcd.status.version, version),
  )
}

/** Replaces the script of a plain restart by one that also installs the staged binaries, which are in `nextDir`. */
function withStagedBinaries({ cluster, members }: DesiredState, change: EtcdChange, isOneWay: boolean): EtcdChange {
  const { etcd, etcdctl, etcdutl, binarySums, nextDir } = layoutOf(cluster)
  // A plain restart's arguments begin with the candidates for the next leader, and the files that it replaces.
  const [successors = '', replacedFiles = '', ...otherArgs] = change.script.args ?? []
  const filesToBackUp = [etcd, etcdctl, etcdutl, binarySums, replacedFiles].join(' ').trim()
  return {
    ...change,
    script: {
      ...change.script,
      text: upgradeMember,
      args: [isOneWay ? 'yes' : '', nextDir, binarySums, successors, filesToBackUp, ...otherArgs],
    },
    predict: (before) =>
      withHost(change.predict(before), change.host, (hostState) => ({
        files: withFiles(hostState, predictedBinaryFiles(cluster, members.get(change.host)?.binaries ?? [])),
      })),
  }
}

/** Adapts the description of a restart, its advice after a failure, and its predicted result to the new release. */
function describedAsUpgrade(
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
      const wasRolledBack = failure.stdout.includes('#@ rolled-back healthy')
      const removalAdvice = isAlone
        ? []
        : [
            `if it cannot run this release: ${suggest`member remove ${host}`}, ${suggest`upgrade`}, ${suggest`member add ${host}`}`,
          ]
      const rollbackAdvice =
        oldRelease === undefined ? [] : [`to roll back all members: ${suggest`upgrade ${oldRelease}`}`]
      return {
        ...facts,
        next: [
          ...[facts.next ?? []].flat(),
          `to resume after fixing the cause: ${suggest`upgrade`}`,
          ...(isOneWay && !wasRolledBack ? removalAdvice : rollbackAdvice),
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
