import { shellFile } from '#base/shell-file.ts'
import { timeForSize } from '#base/time-for-size.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { DesiredSnapshot, EtcdStep, EtcdChange } from '#desired/state.ts'
import type { FilePut } from '#host/host.ts'
import type { Cluster, Node } from '#inventory/model.ts'
import { initialCluster, peerUrl } from '#inventory/network/urls.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { hasCompleteData } from '#observe/data/member-data.ts'
import { withFiles, reached, type ObservedFile } from '#observe/state.ts'
import { hostChange } from '#steps/host-change.ts'
import { preparedDirectory } from '../on-hosts/directories.ts'
import { kibToRestore, leastRaise } from '../restore/amounts.ts'
import { patchInput } from './patch-input.ts'

/**
 * The step that restores a snapshot (`restores`) on every host before the new cluster starts. The data is built in a
 * separate directory, and then moved into place. All members use the same file, because etcd does not notice if they
 * start with different data.
 */
export const restoreData: EtcdStep = {
  name: 'data of the snapshot',
  next: ({ cluster, formation, restores }, observed) => {
    // Nothing is restored once the cluster is bootstrapped.
    if (restores === undefined || formation.kind === 'formed') return []
    const { token } = formation
    return cluster.nodes.flatMap((node) => {
      const hostState = reached(observed, node.name)
      const hostCluster = clusterOn(cluster, node)
      // A member that was ready may have voted and accepted writes since. Restoring it again would lose them.
      if (
        hostState === undefined ||
        hasCompleteData(hostCluster, hostState) ||
        hostState.files.has(layoutOf(cluster).wasReady)
      )
        return []
      // The data may have been built already while the old cluster still ran.
      const isBuilt = restores.prepared?.token === token && restores.prepared.hosts.includes(node.name)
      return [...(isBuilt ? [] : [buildData(cluster, node, restores, token)]), placeData(cluster, node)]
    })
  },
}

/**
 * Restores the snapshot into a separate directory, and leaves the member's data alone. The nodes of `cluster` become
 * the initial members, and `token` is their `initial-cluster-token`.
 */
export function buildData(cluster: Cluster, node: Node, restores: DesiredSnapshot, token: string): EtcdChange {
  const folder = preparedDirectory(cluster, node.name)
  const { etcdctl, etcdutl } = layoutOf(cluster)
  // An upload needs space beside the restored database.
  const copies = restores.isFileOnHost === true ? 1 : 2
  const neededKiB = String(kibToRestore(restores.sizeBytes, copies))
  const identity = [node.name, initialCluster(cluster), token, peerUrl(cluster, node)]
  // A patch changes the database on the host before the restore: it replaces its users, or deletes clients' locks.
  const patch = restores.patch && patchInput(`${folder}/users`, restores.patch)
  // etcd's tool needs a checksum at the end of the file, which a copy of a member's database lacks (`isProven` is
  // false), and a patch invalidates. The upload has its own checksum.
  const skipHashCheck = restores.isProven && patch === undefined ? '' : 'yes'
  const args = [folder, etcdctl, etcdutl, neededKiB, skipHashCheck, String(restores.raise ?? leastRaise), ...identity]
  const files = [snapshotFile(`${folder}/db`, restores), ...(patch ? [patch.file] : [])]
  return hostChange(node.name, {
    what: `restore the snapshot into ${folder}`,
    why: 'the new cluster starts with its data',
    script:
      restores.isFileOnHost === true
        ? { text: buildDataScript, args: [...args, restores.file] }
        : { text: buildDataScript, args: patch ? [...args, '', ...patch.sizes] : args, files },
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
    script: { text: placeDataScript, args: [data, wal, preparedDirectory(cluster, node.name), `${user}:${group}`] },
    timeoutMs: 600_000,
    // The predicted state of the host after this change.
    after: (updatedHost) => ({
      hasNoLog: false,
      dataEntries: [...updatedHost.dataEntries, 'member'],
      ...(wal === '' ? {} : { walEntries: [...updatedHost.walEntries, 'member'] }),
      files: withFiles(
        updatedHost,
        ['', '/snap', ...(wal === '' ? ['/wal'] : [])].map((below) => [
          `${data}/member${below}`,
          { ...predictedDirectory, owner: user, group },
        ]),
      ),
    }),
  })
}

const predictedDirectory: Omit<ObservedFile, 'owner' | 'group'> = {
  type: 'directory',
  mode: 0o700,
  size: 0,
  modifiedS: 0,
}

function snapshotFile(path: string, { file, sizeBytes, sha256 }: DesiredSnapshot): FilePut {
  return {
    path,
    mode: 0o600,
    owner: 'root',
    group: 'root',
    content: { kind: 'file', path: file, size: sizeBytes, sha256 },
  }
}

const buildDataScript = shellFile(import.meta.url, './build-data.sh')
const placeDataScript = shellFile(import.meta.url, './place-data.sh')
