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
import { memberFailure, memberState } from '#steps/scripts/startup-failure.ts'
import { start } from '#steps/start.ts'
import { withGrowth } from '#steps/with-growth.ts'
import { bytesText } from '#ui/units.ts'
import { busyProbe, waitsForBusy } from './busy.ts'
import { healthyDatabases, isFull, isOutOfSpace, type Database } from './databases.ts'
import { nextDefrag, type Defrag } from './defrag-plan.ts'

/** The changes that this run has finished. The hosts do not show them: clients may have filled the space again. */
export type Finished = readonly Pick<EtcdChange, 'host' | 'what'>[]

/** Waits for members that are starting, as after an interrupted run. A member that the user has stopped stays so. */
export const awaitStarting: EtcdStep = {
  ...start,
  next: (desired, observed) => start.next(desired, observed).filter(({ waits }) => waits === true),
}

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
              markFor(cluster, observed),
              String(bytesInUse(node, observed)),
            ],
          },
        })),
  }
}

/** `among`: the only members that it may defragment. */
export function defragment(cluster: Cluster, finished: Finished, among?: readonly string[]): EtcdStep {
  return {
    name: 'defragment',
    barrier: true,
    probe: busyProbe(cluster),
    next: (_, observed) => {
      const canSpareVoter = failuresSurvived(linkedVoters(cluster, observed)) > 0
      const databases = healthyDatabases(observed).filter(({ name }) => among?.includes(name) !== false)
      const next = nextDefrag(databases, defragsIn(finished), { canSpareVoter })
      const node = cluster.nodes.find(({ name }) => name === next?.name)
      if (next === undefined || node === undefined) return []
      const waits = waitsForBusy(cluster, observed)
      return waits.length > 0 ? waits : [defragChange(cluster, node, next, observed)]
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

function defragChange(cluster: Cluster, node: Node, defrag: Defrag & Database, observed: ObservedState): EtcdChange {
  const { name, version, sizeBytes, inUseBytes, way } = defrag
  const { paths, service } = clusterOn(cluster, node)
  const on = reached(observed, name)
  const transferee = on !== undefined && isLeader(on) ? (successorsOf(observed, name) ?? '') : ''
  const offline = way === 'stopped' ? [defragTool(cluster, version), paths.data, service.user, service.group] : []
  return {
    ...longChange(node, observed),
    what: defragNames[way],
    why: `${bytesText(sizeBytes)}${inUseBytes === undefined ? '' : `, of which ${bytesText(inUseBytes)} are in use`}`,
    takesDown: name,
    script: withGrowth(
      { text: scripts[way], args: [transferee, ...offline, ...memberArguments(cluster, node)] },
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

export function defragsIn(finished: Finished): Defrag[] {
  const ways = ['stopped', 'serving'] as const
  return finished.flatMap(({ host, what }) =>
    ways.filter((way) => defragNames[way] === what).map((way) => ({ name: host, way })),
  )
}

const defragNames = { stopped: 'stop and defragment the member', serving: 'defragment the serving member' }

/** The sizes after these changes cannot be predicted. */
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
 * Returns the path of `reclaimedMark` if a database is nearly full, because a stopped member could then reach the quota
 * while it catches up. Otherwise returns an empty text.
 */
function markFor(cluster: Cluster, observed: ObservedState): string {
  const isLarge = healthyDatabases(observed).some(({ sizeBytes, quotaBytes }) => sizeBytes >= nearlyFull * quotaBytes)
  return isLarge || isOutOfSpace(observed) ? reclaimedMark(cluster) : ''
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
