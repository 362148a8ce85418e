import { layoutOf } from '#deployed/layout.ts'
import type { HostCluster } from '#inventory/model.ts'
import { ownershipOf } from '../foreign/ownership.ts'
import { renumberings } from '../renumbered.ts'
import type { ReachedHost } from '../state.ts'
import { databaseFile } from './stored-database.ts'

export interface DataOwner {
  user: string
  group: string
  /**
   * The member was set up with this account, and runs or has it in its unit. So the mismatch comes from an edit of the
   * account in the inventory, and the data needs no repair.
   */
  isInUse: boolean
}

/**
 * Returns who owns the member's data, if it is not the account of the inventory. On a reinstalled host the old disk has
 * IDs that no account or another one has, and a copy of the data may belong to root.
 */
export function otherDataOwner(cluster: HostCluster, hostState: ReachedHost): DataOwner | undefined {
  const { service, paths } = cluster
  const data = hostState.files.get(`${paths.data}/member`)
  // A member that runs with IDs which its account no longer has needs its files as they are.
  if (data === undefined || renumberings(hostState).length > 0) return undefined
  if (data.owner === service.user && data.group === service.group) return otherDatabaseOwner(cluster, hostState)
  const unit =
    ownershipOf(cluster, hostState, 'unit').kind === 'ours'
      ? (hostState.files.get(layoutOf(cluster).unit)?.text ?? '')
      : ''
  const [user, group] = ['User', 'Group'].map((key) => new RegExp(`^${key}=(.+)$`, 'm').exec(unit)?.[1])
  const isOfUnit = data.owner === user && data.group === group
  const isAccountEdited = user !== service.user || group !== service.group
  return {
    user: data.owner,
    group: data.group,
    isInUse: isAccountEdited && (hostState.process !== undefined || isOfUnit),
  }
}

/** `etcdutl defrag` replaces the file, so it then belongs to root, and the member cannot start. */
function otherDatabaseOwner(cluster: HostCluster, hostState: ReachedHost): DataOwner | undefined {
  const file = hostState.files.get(databaseFile(cluster))
  // The owner is no obstacle if the member answers, or if another tool has set it up and still runs it (`found`).
  const isMemberWorking = hostState.found !== undefined || hostState.etcd?.status !== undefined
  if (file === undefined || file.owner === cluster.service.user || isMemberWorking) return undefined
  return { user: file.owner, group: file.group, isInUse: false }
}
