import { exitCode } from '#base/errors.ts'
import { suggest } from '#base/suggest.ts'
import { areInstalled } from '#desired/installed-binaries.ts'
import { errorOn, warningOn, type Problem } from '#engine/problem.ts'
import type { Cluster, Node, NodeName } from '#inventory/model.ts'
import { pathKey } from '#inventory/paths/path-key.ts'
import { systemPaths } from '#inventory/paths/path-presets.ts'
import type { ReachedHost } from '#observe/state.ts'

/**
 * Checks the free space and the type of the file systems that hold the data, and the space for the binaries.
 * `hostState.formed` is set if a cluster has been bootstrapped on the host, so that its member has data already.
 */
export function spaceProblems(
  cluster: Cluster,
  { name }: Node,
  hostState: ReachedHost,
  observed: { hasQuorum: boolean },
): Problem[] {
  return [...hostState.space].flatMap(([path, { freeKiB, fileSystem, freeInodes = Infinity }]) => {
    // Binaries that the user has installed need no further space.
    if (path === cluster.paths.bin) return areInstalled(cluster, hostState) ? [] : binarySpace(name, path, freeKiB)
    const problems: Problem[] = []
    if (freeKiB < neededMiB(hostState) * 1024) {
      const facts = {
        code: 'disk-full',
        message: `${Math.round(freeKiB / 1024)} MiB are free for ${path}; at least ${neededMiB(hostState)} are needed`,
        tried: `df ${path}`,
        next: [
          ...(observed.hasQuorum ? copiesToDelete(name, path, hostState) : []),
          hostState.formed === undefined
            ? `free space, or set ${pathKey(cluster, name, 'data')} to a larger disk`
            : 'free space, or make the disk larger',
        ],
      }
      // Too little space is an error, but only a warning if the member is running already.
      problems.push(hostState.process === undefined ? errorOn(name, facts) : warningOn(name, facts))
    }
    // A full disk of XFS or ZFS also has no free inodes, and needs no second message.
    if (problems.length === 0 && freeInodes < neededInodes)
      problems.push(
        warningOn(name, {
          code: 'disk-full',
          message: `${freeInodes} inodes are free for ${path}: etcd stops as soon as it cannot create a file`,
          tried: `df -i ${path}`,
          next: `delete files on that file system; to see its inodes: ${suggest`exec --sudo --on ${name} -- df -i ${path}`}`,
        }),
      )
    if (networkFileSystems.has(fileSystem)) {
      problems.push(
        warningOn(name, {
          code: 'disk-not-local',
          message: `${path} is on ${fileSystem}: etcd needs a local disk that honours fsync`,
          tried: `stat -f ${path}`,
        }),
      )
    }
    if (fileSystem === 'tmpfs') {
      const facts = {
        code: 'data-in-memory',
        message: `${path} is in memory (tmpfs): its data is lost at the next boot`,
        tried: `stat -f ${path}`,
        next: `mount a disk there, or set ${pathKey(cluster, name, 'data')} to one; only for a throwaway cluster, set it to another directory in memory`,
      }
      // Refuse only a new cluster that would be in memory by accident. A path other than the default, or a tmpfs
      // mounted exactly there, is the user's choice. An existing cluster must stay repairable.
      const isChosen = path !== systemPaths.data || hostState.mounts.includes(path)
      const isNew = hostState.formed === undefined && hostState.process === undefined && !observed.hasQuorum
      problems.push(
        isNew && !isChosen ? errorOn(name, { ...facts, exitCode: exitCode.refused }) : warningOn(name, facts),
      )
    }
    return problems
  })
}

/** Checks the space for etcd, etcdctl and etcdutl. A host reports that space only if it lacks them. */
function binarySpace(host: NodeName, path: string, freeKiB: number): Problem[] {
  if (freeKiB >= binariesMiB * 1024) return []
  return [
    errorOn(host, {
      code: 'disk-full',
      message: `${Math.round(freeKiB / 1024)} MiB are free for ${path}; the binaries of etcd need ${binariesMiB}`,
      tried: `df ${path}`,
      next: 'free space, or set paths.bin to a directory on a larger disk',
    }),
  ]
}

export const binariesMiB = 80

/** A member has about 20 files, and a repair keeps the previous ones. */
const neededInodes = 100

/**
 * Advises deleting the earlier data that `member replace` and `down` have kept under names such as `member.removed`.
 * While the cluster has quorum, that data is not needed.
 */
function copiesToDelete(host: string, path: string, { dataEntries }: ReachedHost): string[] {
  const copies = dataEntries.filter((entry) => /^member\.[\w.-]+$/.test(entry)).map((entry) => `${path}/${entry}`)
  return copies.length === 0
    ? []
    : [`delete the data that earlier replacements have kept: ${suggest`exec --sudo --on ${host} -- rm -r ${copies}`}`]
}

export const networkFileSystems = new Set(['nfs', 'nfs4', 'cifs', 'smb2', 'fuseblk', 'ceph', 'gluster'])

/** The free space that the data needs. Once the cluster is bootstrapped, room for two more WAL files is enough. */
function neededMiB({ formed }: ReachedHost): number {
  return formed === undefined ? 512 : 128
}
