import { randomBytes } from 'node:crypto'

import { layoutOf } from '#deployed/layout.ts'
import type { DesiredSnapshot } from '#desired/state.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { atLeast } from '#etcd/releases/versions.ts'
import type { DatabasePatch } from '#etcd/snapshot/bbolt-patch.ts'
import type { SnapshotToRestore } from '#etcd/snapshot/snapshot-status.ts'
import type { NodeName, Cluster } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import type { DatabaseLocation, HostFile } from '#observe/data/host-file.ts'
import { isAsPushed } from '#observe/pushed-binaries.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { applyWave } from '#session/stages/apply.ts'
import { withLocks } from '#session/with-locks.ts'
import { hasVerifiedBinaries } from '#steps/binaries.ts'
import type { LockContext } from '../locks/context.ts'
import { locksToRemove, withLaterLocks } from '../locks/remove.ts'
import { preparedDirectory } from '../on-hosts/directories.ts'
import { findSourceLocation, findSource } from '../on-hosts/find-source.ts'
import { removingUploadsOnError } from '../on-hosts/upload.ts'
import { snapshotToUpload, dataOnHost } from '../restore/data.ts'
import { namesOf } from '../restore/members.ts'
import { restorationOf, type Restoration } from '../restore/recorded.ts'
import type { Situation } from '../restore/situation.ts'
import { throwAll } from '../restore/stop-members.ts'
import { withDecisions } from '../restore/write-record.ts'
import { decideUsersAhead, type DecidedUsers } from '../users/settle.ts'
import { patchForUpload, correctOnHost } from './correct.ts'
import { buildData } from './steps.ts'

/**
 * A restore replaces the old cluster by a new one. This describes the new data, which this run has built on the hosts
 * beside the old data. It is not stored, because a resumed run builds the data again.
 */
export interface Prepared {
  /** The `initial-cluster-token` that the data was built with. */
  token: string
  hosts: NodeName[]
  /** How the data was corrected: which of the clients' locks stay in it, and which etcd users it gets. */
  locks: Restoration['locks']
  users: DecidedUsers | undefined
  /** These corrections as a patch of the snapshot, for the hosts that get the file later. */
  patch?: DatabasePatch | undefined
}

/**
 * Builds the new cluster's data, and corrects its locks and users, while the old cluster is intact. So a failure costs
 * nothing, and the outage is short. Hosts that lack the tools of the etcd release are skipped: they get the tools and
 * their data after the old cluster's shutdown. `snapshot` is the source, if this run has read it already. Returns the
 * record with the last decisions.
 */
export async function buildNewData(
  situation: Situation,
  record: OperationRecord,
  { snapshot, locks }: { snapshot?: SnapshotToRestore | undefined; locks: LockContext },
): Promise<{ decided: OperationRecord; prepared: Prepared | undefined }> {
  if (situation.hasEnded) return { decided: record, prepared: undefined }
  const prepared = await removingUploadsOnError(situation.session, prepare(locks, record, snapshot))
  // Building the data takes long, so check again which of the clients' locks are still held.
  const laterLocks = prepared && (await withLaterLocks(locks, restorationOf(record)))
  return { decided: withDecisions(record, { ...laterLocks }), prepared }
}

async function prepare(
  { session, observed, readLocks }: LockContext,
  record: OperationRecord,
  snapshot: SnapshotToRestore | undefined,
): Promise<Prepared | undefined> {
  const restoration = restorationOf(record)
  const { onHost } = restoration
  // `onHost` is set if the data to restore lies on a host. Only that host's member is then restored, and the others
  // join it. Otherwise a local snapshot is uploaded to all hosts.
  const nodes = session.cluster.nodes.filter(({ name }) => name === (onHost?.host ?? name))
  const cluster = { ...session.cluster, nodes }
  const readyNodes = nodes.filter(({ name }) => canBuildData(cluster, name, observed))
  if (readyNodes.length === 0) return undefined
  const token = randomBytes(16).toString('hex')
  const buildOnHosts = (restores: DesiredSnapshot): Promise<void> => {
    const wave = readyNodes.map((node) => buildData(cluster, node, restores, token))
    return withLocks(session, async (locked) => throwAll(await applyWave(locked, wave, 1)))
  }
  const source = (): Promise<DatabaseLocation> => findSourceLocation(session, restoration)
  const users = await decideUsersAhead(session, restoration, source)
  const corrections = {
    users: users?.users,
    locks: await locksToRemove(restoration, async () => readLocks(await source())),
  }
  const prepared = { token, hosts: namesOf(readyNodes), locks: restoration.locks, users }
  if (onHost === undefined) {
    const data = await snapshotToUpload(session, record, snapshot)
    const patch = await patchForUpload(session, data.file, corrections)
    await buildOnHosts({ ...data, patch })
    return { ...prepared, patch }
  }
  await buildOnHosts(dataOnHost(await findSource(session, onHost, restoration), restoration))
  await correctOnHost(session, preparedDatabase(cluster, onHost.host), corrections)
  // The inode is recorded only if the source is a member's database. Any other source is a file such as a backup, which
  // the backup job may have deleted meanwhile. Throw in that case, as a resumed run would need it again.
  if (onHost.inode === undefined) await findSource(session, onHost, restoration)
  return prepared
}

/**
 * Whether the host has its data directory and the tools of the release. From 3.5 on that includes etcdutl: only it can
 * raise the revision during a restore, and all members must end up with the same one.
 */
export function canBuildData(cluster: Cluster, host: NodeName, observed: ObservedState): boolean {
  const hostState = reached(observed, host)
  if (hostState === undefined || !hostState.files.has(clusterOn(cluster, host).paths.data)) return false
  const hasEtcdutl = !atLeast(cluster.version, '3.5') || isAsPushed(cluster, hostState, layoutOf(cluster).etcdutl)
  return hasVerifiedBinaries(cluster, hostState) && hasEtcdutl
}

export function preparedDatabase(cluster: Cluster, host: NodeName): Pick<HostFile, 'host' | 'path'> {
  return { host, path: `${preparedDirectory(cluster, host)}/snap/db` }
}
