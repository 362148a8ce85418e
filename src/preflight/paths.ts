import { suggest } from '#base/suggest.ts'
import { layoutOf } from '#deployed/layout.ts'
import { errorOn, warningOn, refusalOn, type Problem } from '#engine/problem.ts'
import type { Cluster, HostCluster, Node, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { pathKey } from '#inventory/paths/path-key.ts'
import { archivedDataOf } from '#observe/data/archived-data.ts'
import { ownershipOf, pathsInUse } from '#observe/foreign/ownership.ts'
import type { ReachedHost } from '#observe/state.ts'
import { checkForeignFiles } from './foreign-files.ts'
import { restrictionProblems } from './restricted-mounts.ts'

/**
 * Checks that `up`, the command that sets up members, can use this node's paths: no symbolic links, no restricted
 * mounts, no files of others. `clusterOn` applies the node's own paths.
 */
export function pathProblems(inventory: Cluster, { name }: Node, hostState: ReachedHost): Problem[] {
  const cluster = clusterOn(inventory, name)
  return [
    ...maskedUnit(cluster, name, hostState),
    ...noDirectory(cluster, name, hostState),
    ...linkInMember(cluster, name, hostState),
    ...restrictionProblems(cluster, name, hostState),
    ...checkForeignFiles(cluster, name, hostState),
  ]
}

/**
 * Warns that `up` will unmask the unit, because an administrator may have masked it to keep the member from starting.
 */
function maskedUnit({ service }: Cluster, name: NodeName, { unit }: ReachedHost): Problem[] {
  if (unit.isMasked !== true) return []
  return [
    warningOn(name, {
      code: 'unit-masked',
      message: `${service.name}.service is masked: up removes the mask and starts the member`,
      next: `to keep the member stopped, run up for the other nodes only: ${suggest`up --on NODE,\u2026`}`,
    }),
  ]
}

/**
 * Refuses if another program is at the path of our wrapper script for etcdctl. `up` would replace it, and others may
 * use it.
 */
export function foreignWrapper(cluster: Cluster, name: NodeName, hostState: ReachedHost): Problem[] {
  const layout = layoutOf(cluster)
  if (ownershipOf(cluster, hostState, 'wrapper').kind !== 'foreign') return []
  return refusalOn(name, {
    code: 'foreign-file',
    message: `${layout.wrapper} already exists and was not created by etcd-deploy`,
    tried: `read ${layout.wrapper}`,
    next: 'rename it if no program needs it, or set paths.wrapper to another directory; up installs a wrapper at this path that sets endpoints and certificate',
  })
}

function noDirectory({ paths }: HostCluster, name: NodeName, hostState: ReachedHost): Problem[] {
  return [paths.bin, paths.config, paths.data, paths.wal, `${paths.data}/member`].flatMap((path) => {
    const observed = path === undefined ? undefined : hostState.files.get(path)
    if (path === undefined || observed === undefined || observed.type === 'directory') return []
    if (observed.type !== 'link')
      return [
        errorOn(name, {
          message: `${path} is not a directory`,
          tried: `look at ${path}`,
          next: 'if it belongs to another program: set another directory in `paths`',
        }),
      ]
    return [
      errorOn(name, {
        code: 'path-is-link',
        message: `${path} is a symbolic link; it must be a directory or a mount point`,
        tried: `look at ${path}`,
        next: [
          `mount the same files there instead; as root on ${name}: ${mountInsteadOfLink(path, paths.data)}`,
          'then run the same command again',
        ],
      }),
    ]
  })
}

/**
 * Refuses a symbolic link for `snap` or `wal`. The advice is to copy the files, not to mount them: `member replace`
 * renames `member`, so a mount inside it would put the old log over the new one at the next boot.
 */
function linkInMember({ paths, service }: HostCluster, name: NodeName, hostState: ReachedHost): Problem[] {
  const [stop, start] = stopAndStartCommands(service.name, hostState)
  return ['snap', 'wal'].flatMap((part) => {
    const path = `${paths.data}/member/${part}`
    if (hostState.files.get(path)?.type !== 'link') return []
    return [
      errorOn(name, {
        message: `${path} is a symbolic link, and the unit does not let etcd write to its target`,
        tried: `look at ${path}`,
        next: [
          `copy the files back; as root on ${name}: ${stop}; cp -a $(cd ${path} && pwd -P) ${path}.new && rm ${path} && mv ${path}.new ${path}${start}`,
          'then run the same command again',
          ...(part === 'wal' ? ['for a log on its own disk, set paths.wal after that: up prints how to move it'] : []),
        ],
      }),
    ]
  })
}

/**
 * Returns the command that stops the member, and a suffix that starts it again. The suffix is empty if etcd-deploy runs
 * the member, because `up` then starts it.
 */
function stopAndStartCommands(service: string, { found: unmanagedMember }: ReachedHost): [string, string] {
  if (unmanagedMember === undefined) return [`systemctl stop ${service}`, '']
  if (unmanagedMember.starter.kind !== 'unit') return ['stop etcd', '; start etcd']
  return [`systemctl stop '${unmanagedMember.starter.name}'`, ` && systemctl start '${unmanagedMember.starter.name}'`]
}

/**
 * Refuses to set up a member in a directory that another program uses. A directory that has held a member is accepted,
 * as etcd uses only `member` there. The data of a package and hidden files, such as those of a home directory, do not
 * count as another use.
 */
export function checkDataDirectory(inventory: Cluster, name: NodeName, hostState: ReachedHost): Problem[] {
  const cluster = clusterOn(inventory, name)
  const { paths } = cluster
  if (
    // The directory has held a member if our unit uses it, or if it has old data that a command has moved aside. Old
    // data in a separate WAL directory (`walEntries`) says nothing about this one.
    archivedDataOf(cluster, { ...hostState, walEntries: [] }).length > 0 ||
    pathsInUse(cluster, hostState)?.data === paths.data
  )
    return []
  // Debian's package keeps its data in the subdirectory `default`.
  const isOfPackage = (entry: string): boolean => entry === 'default' && (hostState.packages ?? []).length > 0
  const foreignEntries = hostState.dataEntries.filter(
    (entry) =>
      entry !== 'lost+found' &&
      !entry.startsWith('.') &&
      !isOfPackage(entry) &&
      entry !== 'member' &&
      !entry.startsWith('member.') &&
      !`${paths.wal}/`.startsWith(`${paths.data}/${entry}/`),
  )
  const isFolder = hostState.files.get(paths.data)?.type === 'directory'
  if (!isFolder || foreignEntries.length === 0 || hostState.files.has(`${paths.data}/member`)) return []
  return refusalOn(name, {
    code: 'data-directory-used',
    message: `${paths.data} contains files that are not etcd's`,
    tried: `look into ${paths.data}`,
    answered: foreignEntries.slice(0, 10).join(', '),
    next: `set ${pathKey(cluster, name, 'data')} to an empty directory, or move these files`,
  })
}

/**
 * The command that mounts the target of a symbolic link in place of the link. etcd may run meanwhile: it keeps its
 * files open. `member` itself must not be a mount point, because `down` and `member replace` rename it, so its parent
 * directory becomes one.
 */
export function mountInsteadOfLink(path: string, data: string): string {
  const findTarget = `t=$(cd ${path} && pwd -P)`
  const mount = (target: string, mountPoint: string): string =>
    `echo "${target} ${mountPoint} none bind 0 0" >>/etc/fstab && mount ${mountPoint}`
  if (path !== `${data}/member`) return `${findTarget} && rm ${path} && mkdir ${path} && ${mount('$t', path)}`
  const parent = `mkdir -m 700 $t.d && chown --reference=${data} $t.d`
  return `${findTarget} && ${parent} && mv $t $t.d/member && rm ${path} && ${mount('$t.d', data)}`
}
