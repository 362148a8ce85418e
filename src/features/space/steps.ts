import { shellFile } from '#base/shell-file.ts'
import { suggest } from '#base/suggest.ts'
import { timeForSize } from '#base/time-for-size.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { EtcdChange, EtcdStep } from '#desired/state.ts'
import { failuresSurvived } from '#etcd/quorum.ts'
import { nearlyFull } from '#etcd/quota.ts'
import { atLeast } from '#etcd/releases/versions.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { withoutAlarms } from '#observe/active-alarms.ts'
import { reclaimedMark, wouldRaiseAlarm } from '#observe/data/stored-database.ts'
import { memberAccess } from '#observe/etcdctl-shell.ts'
import { isHealthy, isLeader, memberArguments, successorsOf } from '#observe/members.ts'
import { linkedVoters } from '#observe/network/failed-links.ts'
import { othersHaveQuorum } from '#observe/quorum-of-others.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { catchUp, catchUpName } from '#steps/catch-up.ts'
import { startDependents, reasonWithDependents } from '#steps/dependents.ts'
import { memberFailure, memberState } from '#steps/scripts/startup-failure.ts'
import { start } from '#steps/start.ts'
import { withGrowth } from '#steps/with-growth.ts'
import { bytesText } from '#ui/units.ts'
import { busyProbe, waitsForBusy } from './busy.ts'
import { healthyDatabases, isFull, isOutOfSpace, type MemberDatabase } from './databases.ts'
import { nextDefrag, withBoundUnits, type Defrag } from './defrag-plan.ts'

/**
 * The changes that this run has finished. The engine calls a step's `next` until it returns no more changes, and a step
 * normally derives these from the state of the hosts alone. The steps that free space also need this list: clients may
 * fill the space again, and the step would never end.
 */
export type Finished = readonly Pick<EtcdChange, 'host' | 'what'>[]

/** Waits for members that are starting, as after an interrupted run. A member that the user has stopped stays so. */
export const awaitStarting: EtcdStep = {
  ...start,
  next: (desired, observed) => [
    ...start.next(desired, observed).filter(({ waits }) => waits === true),
    ...startDependents.next(desired, observed),
  ],
}

/** Compacts the history up to `revision`, with one change for each healthy member. */
export function compact(revision: bigint, finished: Finished): EtcdStep {
  const what = 'compact the history'
  return {
    name: 'compact',
    next: ({ cluster }, observed) =>
      healthyNodes(cluster, observed)
        .filter(({ name }) => !finished.some((each) => each.host === name && each.what === what))
        .map((node) => ({
          ...longChange(node, observed),
          what,
          why: `up to revision ${revision}`,
          script: {
            text: scripts.compact,
            args: [
              ...memberAccess(cluster, node),
              String(revision),
              compactionMarkerPath(cluster, observed),
              String(bytesInUse(node, observed)),
            ],
          },
        })),
  }
}

/** Defragments the members that are worth it, one at a time. With `among`, only these members are considered. */
export function defragment(cluster: Cluster, finished: Finished, among?: readonly string[]): EtcdStep {
  return {
    name: 'defragment',
    // Start only after all earlier changes have succeeded on all hosts.
    barrier: true,
    // Finds a backup or another defragmentation that is running. The step waits for those first.
    probe: busyProbe(cluster),
    next: (_, observed) => {
      const canSpareVoter = failuresSurvived(linkedVoters(cluster, observed)) > 0
      const databases = healthyDatabases(observed).filter(({ name }) => among?.includes(name) !== false)
      const defrag = nextDefrag(databases, defragsIn(finished), { canSpareVoter, bound: withBoundUnits(observed) })
      const node = cluster.nodes.find(({ name }) => name === defrag?.name)
      if (defrag === undefined || node === undefined) return []
      const waits = waitsForBusy(cluster, observed)
      return waits.length > 0 ? waits : [defragChange(cluster, node, defrag, observed)]
    },
  }
}

/**
 * Shrinks the databases of stopped members, so that their next start does not raise NOSPACE. They end up stopped again.
 */
export function shrinkStopped(finished: Finished): EtcdStep {
  return {
    name: 'stopped members',
    next: ({ cluster }, observed) =>
      cluster.nodes
        .filter(({ name }) => !finished.some(({ host, what }) => host === name && what === catchUpName))
        .filter(({ name }) => wouldRaiseAlarm(cluster, name, observed))
        .map((node) => catchUp(cluster, node, observed, 'it has missed the compaction')),
  }
}

/** Clears the alarm NOSPACE, once no healthy member is at its quota any more. */
export const disarm: EtcdStep = {
  name: 'disarm',
  next: ({ cluster }, observed) => {
    const [node] = healthyNodes(cluster, observed)
    if (node === undefined || !isOutOfSpace(observed) || healthyDatabases(observed).some(isFull)) return []
    const script = { text: scripts.disarm, args: memberAccess(cluster, node) }
    return [
      {
        ...longChange(node, observed),
        what: 'clear the alarm NOSPACE',
        why: 'the members have room again',
        script,
        predict: withoutAlarms,
        explain: ({ stderr }) => ({
          host: node.name,
          message: 'the cluster still rejects writes',
          tried: 'clear the alarm NOSPACE, and grant a lease',
          answered: stderr,
          next: [`find the cause: ${suggest`status`}`, 'then run the same command again'],
        }),
      },
    ]
  },
}

/** The change that defragments one member. `way` says whether it is `stopped` for that, or keeps `serving`. */
function defragChange(
  cluster: Cluster,
  node: Node,
  defrag: Defrag & MemberDatabase,
  observed: ObservedState,
): EtcdChange {
  const { name, version, sizeBytes, inUseBytes, way } = defrag
  const { paths, service } = clusterOn(cluster, node)
  const hostState = reached(observed, name)
  // A leader first hands its leadership to another member. An empty argument means that there is nothing to hand over.
  const transferee = hostState !== undefined && isLeader(hostState) ? (successorsOf(cluster, observed, name) ?? '') : ''
  const offlineArgs = way === 'stopped' ? [defragTool(cluster, version), paths.data, service.user, service.group] : []
  const sizes = `${bytesText(sizeBytes)}${inUseBytes === undefined ? '' : `, of which ${bytesText(inUseBytes)} are in use`}`
  return {
    ...longChange(node, observed),
    what: defragNames[way],
    why: way === 'stopped' ? reasonWithDependents(sizes, 'stop', hostState) : sizes,
    takesDown: name,
    script: withGrowth(
      { text: scripts[way], args: [transferee, ...offlineArgs, ...memberArguments(cluster, node)] },
      `${paths.data}/member/snap`,
      inUseBytes,
    ),
    stateOf: memberState,
    explain: memberFailure(cluster, node, defragNames[way], othersHaveQuorum(cluster, node.name, observed)),
  }
}

/** Returns the program that defragments a stopped member. An adopted 3.5 may lack etcdutl, but its etcdctl works. */
export function defragTool(cluster: Cluster, version: string): string {
  return layoutOf(cluster)[atLeast(version, '3.6') ? 'etcdutl' : 'etcdctl']
}

/** Picks the defragmentations from a list of changes, by their descriptions. */
export function defragsIn(finished: Finished): Defrag[] {
  const modes = ['stopped', 'serving'] as const
  return finished.flatMap(({ host, what }) =>
    modes.filter((mode) => defragNames[mode] === what).map((mode) => ({ name: host, way: mode })),
  )
}

const defragNames = { stopped: 'stop and defragment the member', serving: 'defragment the serving member' }

/**
 * The common fields of the slow changes. `predict` should return the state after the change, but leaves it as it is,
 * because the resulting sizes are unknown.
 */
function longChange(
  { name, timeouts }: Node,
  observed: ObservedState,
): Pick<EtcdChange, 'host' | 'timeoutMs' | 'predict'> {
  const forSizeMs = timeForSize(reached(observed, name)?.etcd?.status?.dbSizeBytes ?? 0)
  return { host: name, timeoutMs: 3_600_000 + forSizeMs + 2 * timeouts.startMs, predict: (before) => before }
}

function bytesInUse({ name }: Node, observed: ObservedState): number {
  const status = reached(observed, name)?.etcd?.status
  return status?.dbSizeInUseBytes ?? status?.dbSizeBytes ?? 0
}

/**
 * A stopped member misses the compaction, and if the database was nearly full, it may reach the quota when it catches
 * up. Returns the path of the marker file with which the script records such a compaction, or else an empty string.
 */
function compactionMarkerPath(cluster: Cluster, observed: ObservedState): string {
  const isNearlyFull = healthyDatabases(observed).some(
    ({ sizeBytes, quotaBytes }) => sizeBytes >= nearlyFull * quotaBytes,
  )
  return isNearlyFull || isOutOfSpace(observed) ? reclaimedMark(cluster) : ''
}

function healthyNodes({ nodes }: Cluster, observed: ObservedState): Node[] {
  return nodes.filter(({ name }) => isHealthy(reached(observed, name)))
}

const scripts = {
  compact: shellFile(import.meta.url, './compact.sh'),
  stopped: shellFile(import.meta.url, './defrag-stopped.sh'),
  serving: shellFile(import.meta.url, './defrag-serving.sh'),
  disarm: shellFile(import.meta.url, './disarm.sh'),
}
