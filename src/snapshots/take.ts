import { dirname, resolve } from 'node:path'

import { DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { hostOf } from '#engine/observe.ts'
import { task } from '#engine/task.ts'
import { quorumOf } from '#etcd/quorum.ts'
import { markSavedTime } from '#etcd/snapshot/saved-time.ts'
import { withFoundMembers } from '#found/observe-members.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { warnOfV2Keys } from '#observe/data/v2-keys.ts'
import { observeHosts, type ObserveContext } from '#observe/hosts.ts'
import { isHealthy, isLeader, voters } from '#observe/members.ts'
import { reached, type ReachedHost, type ObservedState } from '#observe/state.ts'
import { refuseWithoutLogin } from '#preflight/etcd-auth.ts'
import { refuseExisting } from '#transfer/part-files.ts'
import { SourceFailed } from '#transfer/receive.ts'
import { durationText } from '#ui/units.ts'
import { download, type Download, type SavedSnapshot } from './download.ts'
import { saveInTurn } from './in-turn.ts'
import { interruptedDownload } from './interrupted.ts'

export type { SavedSnapshot } from './download.ts'

export interface SnapshotOptions {
  /** A member whose data may be damaged. */
  without?: string | undefined
  /** Resumes an interrupted download into the same directory. That snapshot lacks the writes since. */
  resumes?: true
  /** The hosts, if the caller has just read them. */
  observed?: ObservedState
}

/** Saves a snapshot from the healthiest member that can give one. The new file appears only after it is verified. */
export async function takeSnapshot(
  context: ObserveContext,
  file: string,
  { without, resumes, ...given }: SnapshotOptions = {},
): Promise<SavedSnapshot & { mayLackWrites?: true }> {
  refuseExisting(file)
  const { connections } = context
  const { cluster, observed } = await withFoundMembers(context, given.observed ?? (await observeHosts(context)))
  refuseWithoutLogin(cluster, observed)
  const nodes = cluster.nodes.filter((node) => node.name !== without)
  const sources = snapshotSources({ ...cluster, nodes }, observed)
  const [best] = sources
  const { mayLackWrites, clusterId } = best
  const resumableIn = resumes && !mayLackWrites ? clusterId : undefined
  const interrupted =
    resumableIn === undefined
      ? undefined
      : await interruptedDownload({ ...context, cluster: { ...cluster, nodes } }, resumableIn, file)
  if (interrupted !== undefined)
    context.emit({
      type: 'warning',
      next: [`for a new one, press Ctrl-C, and delete ${dirname(resolve(file))}/.snapshot-*`],
      message: `the snapshot is that of an interrupted run, and has the data of ${durationText(1000 * interrupted.ageS)} ago`,
    })
  warnOfV2Keys(context, observed)
  const save = async ({ node, sizeBytes, resumed }: Choice & Pick<Download, 'resumed'>): Promise<SavedSnapshot> => {
    if (mayLackWrites)
      context.emit({
        type: 'warning',
        message: `the cluster has no quorum: the snapshot has the data of ${node.name}, which may lack the last writes`,
      })
    const host = hostOf(connections, node.name)
    const named = { id: 'snapshot', what: `save a snapshot through ${node.name}`, host: host.name }
    const begunMs = Date.now()
    const saved = await task(context.emit, named, (onProgress) =>
      download({ ...context, cluster, node, sizeBytes, host, file, onProgress, resumableIn, resumed }),
    )
    if (!mayLackWrites && resumed === undefined) markSavedTime(saved, begunMs)
    return saved
  }
  const holder = nodes.find(({ name }) => name === interrupted?.node)
  const saved = await saveInTurn(
    context,
    holder === undefined ? sources : [{ ...best, node: holder, resumed: interrupted?.kept }, ...sources],
    save,
    // A download that has only lost its connection can be resumed, and a full disk of the controller stays full.
    (error) => error instanceof SourceFailed,
  )
  return mayLackWrites ? { ...saved, mayLackWrites } : saved
}

interface Choice {
  node: Node
  sizeBytes: number
  clusterId: string
  /** Without quorum, a member cannot know whether it has the last writes. */
  mayLackWrites: boolean
}

/**
 * Returns the healthy voters: first the one with the most recent data, and the leader last. Without quorum, none is
 * healthy, but each that answers still gives a snapshot: it may be the only way to a new cluster with this data.
 */
export function snapshotSources(cluster: Cluster, observed: ObservedState): [Choice, ...Choice[]] {
  const voters = cluster.nodes
    .flatMap((node) => {
      const on = reached(observed, node.name)
      const status = on?.etcd?.status
      return on === undefined || status === undefined || status.isLearner ? [] : [{ node, on, status }]
    })
    .toSorted((a, b) => Number(isLeader(a.on)) - Number(isLeader(b.on)) || applied(b.on) - applied(a.on))
  const healthy = voters.filter(({ on }) => isHealthy(on))
  const [best, ...others] = (healthy.length > 0 ? healthy : voters).map(({ node, on, status }): Choice => ({
    node,
    sizeBytes: status.dbSizeBytes,
    clusterId: status.clusterId,
    mayLackWrites: !isHealthy(on),
  }))
  if (best === undefined) throw noVoter(cluster, observed)
  return [best, ...others]
}

function applied(on: ReachedHost): number {
  const status = on.etcd?.status
  return Number(status?.raftAppliedIndex ?? status?.raftIndex ?? 0n)
}

function noVoter(cluster: Cluster, observed: ObservedState): DeployError {
  const all = voters(cluster, observed)
  const healthy = all.filter((voter) => voter.health === 'healthy').length
  return new DeployError({
    code: 'no-snapshot-source',
    message: `no member can give a snapshot: quorum needs ${quorumOf(all.length)} of ${all.length} members, ${healthy} are healthy`,
    tried: 'look for a voter that answers',
    next: `find the cause for each member: ${suggest`status`}`,
  })
}
