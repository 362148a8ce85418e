import { shellFile } from '#base/shell-file.ts'
import { timeForSize } from '#base/time-for-size.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { DesiredSnapshot, EtcdStep, EtcdChange } from '#desired/state.ts'
import type { FilePut } from '#host/host.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { initialCluster, peerUrl } from '#inventory/network/urls.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { hasWholeMember } from '#observe/data/member-data.ts'
import { withFiles, reached, type ObservedFile } from '#observe/state.ts'
import { hostChange } from '#steps/host-change.ts'
import { preparedDirectory } from '../on-hosts/directories.ts'
import { kibToRestore, leastRaise } from '../restore/amounts.ts'
import { patchInput } from './patch-input.ts'

/**
 * Restores the data of every member before the cluster is created. All members use the same file, because etcd does not
 * notice if they start with different data.
 */
export const restoreData: EtcdStep = {
  name: 'data of the snapshot',
  next: ({ cluster, formation, restores }, observed) => {
    if (restores === undefined || formation.kind === 'formed') return []
    const { token } = formation
    return cluster.nodes.flatMap((node) => {
      const on = reached(observed, node.name)
      const own = clusterOn(cluster, node)
      // A member that was ready may have voted and accepted writes since. Restoring it again would lose them.
      if (on === undefined || hasWholeMember(own, on) || on.files.has(layoutOf(cluster).wasReady)) return []
      const isBuilt = restores.prepared?.token === token && restores.prepared.hosts.includes(node.name)
      return [...(isBuilt ? [] : [buildData(cluster, node, restores, token)]), placeData(cluster, node)]
    })
  },
}

/** `cluster` has the founding members. */
export function buildData(cluster: Cluster, node: Node, restores: DesiredSnapshot, token: string): EtcdChange {
  const folder = preparedDirectory(cluster, node.name)
  const { etcdctl, etcdutl } = layoutOf(cluster)
  const neededKiB = String(kibToRestore(restores.sizeBytes, restores.isOnHost === true ? 1 : 2))
  const identity = [node.name, initialCluster(cluster), token, peerUrl(cluster, node)]
  const patch = restores.patch && patchInput(`${folder}/users`, restores.patch)
  // A patch removes the checksum. The upload has verified the file.
  const unproven = restores.isProven && patch === undefined ? '' : 'yes'
  const args = [folder, etcdctl, etcdutl, neededKiB, unproven, String(restores.raise ?? leastRaise), ...identity]
  const files = [snapshotFile(`${folder}/db`, restores), ...(patch ? [patch.file] : [])]
  return hostChange(node.name, {
    what: `restore the snapshot into ${folder}`,
    why: 'the new cluster starts with its data',
    script:
      restores.isOnHost === true
        ? { text: build, args: [...args, restores.file] }
        : { text: build, args: patch ? [...args, '', ...patch.sizes] : args, files },
    timeoutMs: 1_800_000 + 3 * timeForSize(restores.sizeBytes),
    after: () => ({}),
  })
}

function placeData(cluster: Cluster, node: Node): EtcdChange {
  const { data, wal = '' } = clusterOn(cluster, node).paths
  const { user, group } = cluster.service
  return hostChange(node.name, {
    what: `move the new data to ${data}/member`,
    why: 'it is complete',
    script: { text: place, args: [data, wal, preparedDirectory(cluster, node.name), `${user}:${group}`] },
    timeoutMs: 600_000,
    after: (now) => ({
      hasNoLog: false,
      dataEntries: [...now.dataEntries, 'member'],
      ...(wal === '' ? {} : { walEntries: [...now.walEntries, 'member'] }),
      files: withFiles(
        now,
        ['', '/snap', ...(wal === '' ? ['/wal'] : [])].map((below) => [
          `${data}/member${below}`,
          { ...directory, owner: user, group },
        ]),
      ),
    }),
  })
}

const directory: Omit<ObservedFile, 'owner' | 'group'> = { type: 'directory', mode: 0o700, size: 0, modifiedS: 0 }

function snapshotFile(path: string, { file, sizeBytes, sha256 }: DesiredSnapshot): FilePut {
  return {
    path,
    mode: 0o600,
    owner: 'root',
    group: 'root',
    content: { kind: 'file', path: file, size: sizeBytes, sha256 },
  }
}

const build = shellFile(import.meta.url, './build-data.sh')
const place = shellFile(import.meta.url, './place-data.sh')
