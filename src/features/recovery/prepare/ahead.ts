import { randomBytes } from 'node:crypto'

import { layoutOf } from '#deployed/layout.ts'
import type { DesiredSnapshot } from '#desired/state.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { atLeast } from '#etcd/releases/versions.ts'
import type { DatabasePatch } from '#etcd/snapshot/bbolt-patch.ts'
import type { SnapshotToRestore } from '#etcd/snapshot/snapshot-status.ts'
import type { NodeName, Cluster } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import type { Place, HostFile } from '#observe/data/host-file.ts'
import { isAsPushed } from '#observe/pushed-binaries.ts'
import { reached, type ObservedState } from '#observe/state.ts'
import { applyWave } from '#session/stages/apply.ts'
import { withLocks } from '#session/with-locks.ts'
import { hasVerifiedBinaries } from '#steps/binaries.ts'
import { locksToRemove } from '../locks/remove.ts'
import { preparedDirectory } from '../on-hosts/directories.ts'
import { sourceOf, findSource } from '../on-hosts/find-source.ts'
import { removingUploadsOnError } from '../on-hosts/upload.ts'
import type { Planning } from '../plan.ts'
import { snapshotToUpload, dataOnHost } from '../restore/data.ts'
import { namesOf } from '../restore/members.ts'
import { restorationOf, type Restoration } from '../restore/recorded.ts'
import { throwAll, warnOfStopped } from '../restore/stop-members.ts'
import { decideUsersAhead, type DecidedUsers } from '../users/settle.ts'
import { patchForUpload, correctOnHost } from './correct.ts'
import { buildData } from './steps.ts'

/** The data that this run has built beside the old. A later run builds it again, so no record names it. */
export interface Prepared {
  token: string
  hosts: NodeName[]
  /** The decisions that the data follows. */
  locks: Restoration['locks']
  users: DecidedUsers | undefined
  /** For the hosts that get the same file later. */
  patch?: DatabasePatch | undefined
}

/**
 * Builds and corrects the new data while the old cluster is whole, so that a failure costs nothing, and the outage is
 * short. A host that lacks the tools of the release gets them and its data only after the end of that cluster.
 */
export function prepareAhead(
  planning: Planning,
  record: OperationRecord,
  snapshot: SnapshotToRestore | undefined,
): Promise<Prepared | undefined> {
  const { session } = planning
  return removingUploadsOnError(session, prepare(planning, record, snapshot)).catch((error: unknown) => {
    if (session.changed.size > 0 && !session.signal.aborted) warnOfStopped(session)
    throw error
  })
}

async function prepare(
  { session, observed, readLocks }: Planning,
  record: OperationRecord,
  snapshot: SnapshotToRestore | undefined,
): Promise<Prepared | undefined> {
  const recorded = restorationOf(record)
  const { onHost } = recorded
  const nodes = session.cluster.nodes.filter(({ name }) => name === (onHost?.host ?? name))
  const cluster = { ...session.cluster, nodes }
  const able = nodes.filter(({ name }) => canBuildData(cluster, name, observed))
  if (able.length === 0) return undefined
  const token = randomBytes(16).toString('hex')
  const build = (restores: DesiredSnapshot): Promise<void> => {
    const wave = able.map((node) => buildData(cluster, node, restores, token))
    return withLocks(session, async (locked) => throwAll(await applyWave(locked, wave, 1)))
  }
  const source = (): Promise<Place> => sourceOf(session, recorded)
  const users = await decideUsersAhead(session, recorded, source)
  const corrections = {
    users: users?.users,
    locks: await locksToRemove(recorded, async () => readLocks(await source())),
  }
  const prepared = { token, hosts: namesOf(able), locks: recorded.locks, users }
  if (onHost === undefined) {
    const data = await snapshotToUpload(session, record, snapshot)
    const patch = await patchForUpload(session, data.file, corrections)
    await build({ ...data, patch })
    return { ...prepared, patch }
  }
  await build(dataOnHost(await findSource(session, onHost, recorded), recorded))
  await correctOnHost(session, preparedDatabase(cluster, onHost.host), corrections)
  // A resumed run needs the source again, and the backup job may have deleted it meanwhile.
  if (onHost.inode === undefined) await findSource(session, onHost, recorded)
  return prepared
}

/** All members need the same tool, as only etcdutl raises the revision. */
export function canBuildData(cluster: Cluster, host: NodeName, observed: ObservedState): boolean {
  const on = reached(observed, host)
  if (on === undefined || !on.files.has(clusterOn(cluster, host).paths.data)) return false
  const hasEtcdutl = !atLeast(cluster.version, '3.5') || isAsPushed(cluster, on, layoutOf(cluster).etcdutl)
  return hasVerifiedBinaries(cluster, on) && hasEtcdutl
}

export function preparedDatabase(cluster: Cluster, host: NodeName): Pick<HostFile, 'host' | 'path'> {
  return { host, path: `${preparedDirectory(cluster, host)}/snap/db` }
}
