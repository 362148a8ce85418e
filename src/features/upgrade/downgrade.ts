import { shellFile } from '#base/shell-file.ts'
import { suggest } from '#base/suggest.ts'
import type { EtcdStage, EtcdStep } from '#desired/state.ts'
import type { EndpointStatus } from '#etcd/etcdctl-output.ts'
import { atLeast, minorSeries, sameSeries } from '#etcd/releases/versions.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { memberAccess } from '#observe/etcdctl-shell.ts'
import { reached, reachedHosts, withHost, type ObservedState, type ReachedHost } from '#observe/state.ts'
import { hostChange } from '#steps/host-change.ts'
import { withRunningSettings } from './force-raft-snapshot.ts'

/**
 * The first stage of a downgrade to `cluster.version`. It runs `etcdctl downgrade enable`, upon which each member
 * converts its data while it still runs the higher release. The stage is complete once the lower minor version can
 * start on all data.
 */
export function downgradeStage(steps: readonly EtcdStep[]): EtcdStage {
  return {
    name: 'the data of every member has the format of the lower release',
    steps,
    waitUntilReached: true,
    // The inventory already has the settings for the lower release, so members keep those that they run with.
    desired: withRunningSettings,
    reached: ({ cluster }, observed) => {
      const members = healthyMembers(cluster, observed)
      if (!isDowngradeEnabled(cluster, members) || !members.every(({ status }) => hasFormatOf(cluster, status)))
        return false
      // Once the restarts have begun, do not wait for members that are down: their data was converted before.
      return members.length === cluster.nodes.length || anyRunsLowerRelease(cluster, members)
    },
  }
}

/**
 * Runs `etcdctl downgrade enable` through one member. Like all steps here, it is a `barrier`: it starts only after all
 * earlier changes have succeeded on all hosts. `predict` and `after` give the state that a change leads to, for plans.
 */
export const enableDowngrade: EtcdStep = {
  name: 'enable the downgrade',
  barrier: true,
  next: ({ cluster }, observed) => {
    const members = healthyMembers(cluster, observed)
    const [first] = members
    if (first === undefined || isDowngradeEnabled(cluster, members)) return []
    const series = minorSeries(cluster.version)
    return [
      {
        host: first.node.name,
        what: `enable the downgrade to ${series}`,
        why: `etcd ${series} does not start in a cluster of a higher version`,
        script: { text: enable, args: [...memberAccess(cluster, first.node), series] },
        timeoutMs,
        explain: ({ stderr }) => ({
          host: first.node.name,
          message: `etcd rejects the downgrade to ${series}`,
          tried: `etcdctl downgrade validate ${series}, then etcdctl downgrade enable ${series}`,
          answered: stderr.trim(),
          next: [`to resume after fixing the cause: ${suggest`upgrade`}`, `to cancel: ${suggest`upgrade --abort`}`],
        }),
        predict: (before) => withDowngradeTarget(before, `${series}.0`),
      },
    ]
  },
}

/** Each member converts its data by itself, a few seconds after the leader has lowered the version of the cluster. */
export const awaitStorageVersion: EtcdStep = {
  name: 'storage version',
  barrier: true,
  next: ({ cluster }, observed) => {
    const storageVersion = `${minorSeries(cluster.version)}.0`
    return healthyMembers(cluster, observed)
      .filter(({ status }) => !hasFormatOf(cluster, status))
      .map(({ node, status }) =>
        hostChange(node.name, {
          what: `wait for the storage version ${storageVersion}`,
          why: `its data has the format of ${minorSeries(status.version)}`,
          waits: true,
          script: { text: awaitStorage, args: [...memberAccess(cluster, node), storageVersion] },
          timeoutMs,
          explain: ({ stderr }) => ({
            host: node.name,
            message: `the member has not converted its data to the storage version ${storageVersion}`,
            tried: 'etcdctl endpoint status, for a minute',
            answered: stderr.trim(),
            next: [
              `the leader must reach every member: ${suggest`status`}`,
              `to resume: ${suggest`upgrade`}`,
              `to cancel the downgrade, which you can then begin again: ${suggest`upgrade ${status.version}`}`,
            ],
          }),
          after: (hostState) => withStatus(hostState, { storageVersion }),
        }),
      )
  },
}

/**
 * For a downgrade that the user has taken back: cancels it in etcd if its target is below the inventory's minor
 * version. This step runs only once all members have the higher release again, although etcd accepts it earlier: the
 * etcdctl of 3.5 lacks the command, and while the downgrade is enabled, every restart can be rolled back.
 */
export const cancelDowngrade = cancelStep((target, { version }) => !atLeast(target, minorSeries(version)))

/** Ends any downgrade. Members that already run the lower release keep the cluster's version low. */
export const endDowngrade = cancelStep(() => true)

function cancelStep(isDue: (target: string, cluster: Cluster) => boolean): EtcdStep {
  return {
    name: 'cancel the downgrade',
    barrier: true,
    next: ({ cluster }, observed) => {
      const member = healthyMembers(cluster, observed).find(
        ({ status: { downgradeTo } }) => downgradeTo !== undefined && isDue(downgradeTo, cluster),
      )
      if (member === undefined) return []
      return [
        {
          host: member.node.name,
          what: 'cancel the downgrade',
          why: `it keeps the cluster at version ${member.status.downgradeTo}`,
          script: { text: cancel, args: memberAccess(cluster, member.node) },
          timeoutMs,
          predict: (before) => withDowngradeTarget(before, undefined),
        },
      ]
    },
  }
}

interface Member {
  node: Node
  status: EndpointStatus
}

function healthyMembers({ nodes }: Cluster, observed: ObservedState): Member[] {
  return nodes.flatMap((node) => {
    const etcd = reached(observed, node.name)?.etcd
    return etcd?.healthy === true && etcd.status !== undefined ? [{ node, status: etcd.status }] : []
  })
}

/**
 * Whether etcd's downgrade is enabled. A low storage version does not prove that: it is also low in the first seconds
 * after an upgrade.
 */
function isDowngradeEnabled(cluster: Cluster, members: readonly Member[]): boolean {
  const target = `${minorSeries(cluster.version)}.0`
  return anyRunsLowerRelease(cluster, members) || members.some(({ status }) => status.downgradeTo === target)
}

/**
 * Whether a member runs the lower release already. That member keeps the cluster's version low, even if a leader that
 * runs 3.5 has ended etcd's downgrade early.
 */
function anyRunsLowerRelease({ version }: Cluster, members: readonly Member[]): boolean {
  return members.some(({ status }) => sameSeries(status.version, version))
}

function hasFormatOf({ version }: Cluster, status: EndpointStatus): boolean {
  return sameSeries(status.storageVersion ?? status.version, version)
}

function withDowngradeTarget(observed: ObservedState, downgradeTo: string | undefined): ObservedState {
  return reachedHosts(observed).reduce(
    (all, [host]) => withHost(all, host, (hostState) => withStatus(hostState, { downgradeTo })),
    observed,
  )
}

function withStatus({ etcd }: ReachedHost, changed: Partial<EndpointStatus>): Pick<ReachedHost, 'etcd'> {
  return { etcd: etcd && { ...etcd, status: etcd.status && { ...etcd.status, ...changed } } }
}

/** The scripts give up after a minute. */
const timeoutMs = 120_000

const enable = shellFile(import.meta.url, './enable-downgrade.sh')
const awaitStorage = shellFile(import.meta.url, './await-storage-version.sh')
const cancel = shellFile(import.meta.url, './cancel-downgrade.sh')
