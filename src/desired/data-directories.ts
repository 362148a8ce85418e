import type { HostCluster } from '#inventory/model.ts'
import type { ObservedFile, ReachedHost } from '#observe/state.ts'

/** An absent owner or group stays as it is. */
export interface DesiredDirectory {
  path: string
  mode: number
  owner?: string
  group?: string
}

export interface DataDirectory extends DesiredDirectory {
  /** The entries that are not etcd's. */
  others: string[]
  /** etcd cannot be given access, because the directory's present owner and group both need theirs. */
  isClosed?: true
}

/**
 * Returns the data directory, and the WAL directory if one is set. etcd must be able to write there, as it creates a
 * test file at each start. If other programs use the directory too, they keep their access, and the permissions of
 * `member` protect the data.
 */
export function dataDirectories({ paths, service }: HostCluster, hostState: ReachedHost): DataDirectory[] {
  return [paths.data, ...(paths.wal === undefined ? [] : [paths.wal])].map((path) => {
    const others = (path === paths.data ? hostState.dataEntries : hostState.walEntries).filter(
      (entry) => !etcdEntries.test(entry) && !systemEntries.test(entry) && `${path}/${entry}` !== paths.wal,
    )
    const existing = hostState.files.get(path)
    // Other entries, or the sticky bit as on /tmp, show that other programs use the directory.
    if (existing?.type === 'directory' && (others.length > 0 || (existing.mode & sticky) !== 0))
      return { path, others, ...sharedAccess(existing, service, hostState.files.get(`${paths.data}/member`)?.owner) }
    // etcd 3.4.10 refuses any mode but 0700, and later releases warn.
    return { path, others, mode: 0o700, owner: service.user, group: service.group }
  })
}

const etcdEntries =
  /^(member(\..*)?|fixtures|\.touch|\.etcd-deploy.*|[\da-f]{16}-[\da-f]{16}\.wal(\.broken)?|[01]\.tmp)$/
/** What mkfs and useradd create. */
const systemEntries = /^(lost\+found|\.bash\w+|\.profile)$/
const sticky = 0o1000
const setGroupId = 0o2000

/** Gives etcd full access to a directory that others use too, without taking their access away. */
function sharedAccess(
  { mode, owner, group }: ObservedFile,
  service: HostCluster['service'],
  dataOwner: string | undefined,
): Omit<DataDirectory, 'path' | 'others'> {
  if (owner === service.user) return { mode: mode | 0o700 }
  const groupBits = (mode >> 3) & 7
  const otherBits = mode & 7
  if ((group === service.group ? groupBits : otherBits) === 7) return { mode }
  // Root has access in any case. On a reinstalled host, the former account of etcd has no name.
  if (owner === 'root' || (owner === 'UNKNOWN' && dataOwner === owner))
    return { mode: mode | 0o700, owner: service.user }
  // The group can be replaced if its members have no other rights than everyone else, and new files do not inherit it.
  const isGroupUnused = groupBits === otherBits && (mode & setGroupId) === 0
  return isGroupUnused || group === service.group
    ? { mode: mode | 0o070, group: service.group }
    : { mode, isClosed: true }
}
