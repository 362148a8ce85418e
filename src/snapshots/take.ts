import { dirname, resolve } from 'node:path'

import { DeployError } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { hostOf } from '#engine/observe.ts'
import { task } from '#engine/task.ts'
import { quorumOf } from '#etcd/quorum.ts'
import { markSavedTime } from '#etcd/snapshot/saved-time.ts'
import { withUnmanagedMembers } from '#found/observe-members.ts'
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
  /** A member not to take the snapshot from, because its data may be damaged. */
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
  { without, resumes, ...options }: SnapshotOptions = {},
): Promise<SavedSnapshot & { mayLackWrites?: true }> {
  refuseExisting(file)
  const { connections } = context
  const { cluster, observed } = await withUnmanagedMembers(context, options.observed ?? (await observeHosts(context)))
  refuseWithoutLogin(cluster, observed)
  const nodes = cluster.nodes.filter((node) => node.name !== without)
  const sources = snapshotSources({ ...cluster, nodes }, observed)
  const [best] = sources
  const { mayLackWrites, clusterId } = best
  // Set if the download can be resumed later, from the cluster with this ID. One that may lack writes cannot.
  const resumableClusterId = resumes && !mayLackWrites ? clusterId : undefined
  const interrupted =
    resumableClusterId === undefined
      ? undefined
      : await interruptedDownload({ ...context, cluster: { ...cluster, nodes } }, resumableClusterId, file)
  if (interrupted !== undefined)
    context.emit({
      type: 'warning',
      next: [`for a new one, press Ctrl-C, and delete ${dirname(resolve(file))}/.snapshot-*`],
      message: `the snapshot is that of an interrupted run, and has the data of ${durationText(1000 * interrupted.ageS)} ago`,
    })
  warnOfV2Keys(context, observed)
  const save = async ({
    node,
    sizeBytes,
    resumed,
  }: SnapshotSource & Pick<Download, 'resumed'>): Promise<SavedSnapshot> => {
    if (mayLackWrites)
      context.emit({
        type: 'warning',
        message: `the cluster has no quorum: the snapshot has the data of ${node.name}, which may lack the last writes`,
      })
    const host = hostOf(connections, node.name)
    const taskLabel = { id: 'snapshot', what: `save a snapshot through ${node.name}`, host: host.name }
    const begunMs = Date.now()
    const saved = await task(context.emit, taskLabel, (onProgress) =>
      download({
        ...context,
        cluster,
        node,
        sizeBytes,
        host,
        file,
        onProgress,
        resumableIn: resumableClusterId,
        resumed,
      }),
    )
    // Note in the file's modification time when the cluster had this data, if that is certain.
    if (!mayLackWrites && resumed === undefined) markSavedTime(saved, begunMs)
    return saved
  }
  // The host that has the snapshot of the interrupted download is tried first.
  const holder = nodes.find(({ name }) => name === interrupted?.node)
  const saved = await saveInTurn(
    context,
    holder === undefined ? sources : [{ ...best, node: holder, resumed: interrupted?.kept }, ...sources],
    save,
    // Try another member only if the source has failed. After a lost connection the download can be resumed, and
    // another member does not help if the controller's disk is full.
    (error) => error instanceof SourceFailed,
  )
  return mayLackWrites ? { ...saved, mayLackWrites } : saved
}

interface SnapshotSource {
  node: Node
  sizeBytes: number
  clusterId: string
  /** Without quorum, a member cannot know whether it has the last writes. */
  mayLackWrites: boolean
}

/**
 * Returns the voters that can give a snapshot, in the order in which to try them: followers with the most recent data
 * first, the leader last. These are the healthy ones. Without quorum none is healthy, so all that answer count: their
 * snapshot may be the only way to a new cluster with this data.
 */
export function snapshotSources(cluster: Cluster, observed: ObservedState): [SnapshotSource, ...SnapshotSource[]] {
  const answering = cluster.nodes
    .flatMap((node) => {
      const hostState = reached(observed, node.name)
      const status = hostState?.etcd?.status
      return hostState === undefined || status === undefined || status.isLearner ? [] : [{ node, hostState, status }]
    })
    .toSorted(
      (a, b) =>
        Number(isLeader(a.hostState)) - Number(isLeader(b.hostState)) ||
        appliedIndex(b.hostState) - appliedIndex(a.hostState),
    )
  const healthy = answering.filter(({ hostState }) => isHealthy(hostState))
  const [best, ...others] = (healthy.length > 0 ? healthy : answering).map(
    ({ node, hostState, status }): SnapshotSource => ({
      node,
      sizeBytes: status.dbSizeBytes,
      clusterId: status.clusterId,
      mayLackWrites: !isHealthy(hostState),
    }),
  )
  if (best === undefined) throw noVoter(cluster, observed)
  return [best, ...others]
}

function appliedIndex(hostState: ReachedHost): number {
  const status = hostState.etcd?.status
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
