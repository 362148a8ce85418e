import { shellFile } from '#base/shell-file.ts'
import { timeForSize } from '#base/time-for-size.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { DesiredSnapshot, EtcdStep } from '#desired/state.ts'
import type { FilePut } from '#host/host.ts'
import { initialCluster, peerUrl } from '#inventory/network/urls.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { hasWholeMember } from '#observe/data/member-data.ts'
import { withFiles, type ObservedFile } from '#observe/state.ts'
import { changeEach } from '#steps/host-change.ts'
import { patchInput } from '../users/patch-input.ts'
import { kibToRestore, leastRaise } from './amounts.ts'

/**
 * Restores the data of every member before the cluster is created. All members use the same file, because etcd does not
 * notice if they start with different data.
 */
export const restoreData: EtcdStep = {
  name: 'data of the snapshot',
  next: (desired, observed) => {
    const { cluster, formation, restores } = desired
    if (restores === undefined || formation.kind === 'formed') return []
    const at = layoutOf(cluster)
    const { user, group } = cluster.service
    return changeEach(observed, (on, host) => {
      const node = cluster.nodes.find(({ name }) => name === host)
      const own = clusterOn(cluster, host)
      const { data, wal = '' } = own.paths
      // A member that was ready may have voted and accepted writes since. Restoring it again would lose them.
      if (node === undefined || hasWholeMember(own, on) || on.files.has(at.wasReady)) return undefined
      const neededKiB = String(kibToRestore(restores.sizeBytes, restores.isOnHost === true ? 1 : 2))
      const raise = String(restores.raise ?? leastRaise)
      const identity = [host, initialCluster(cluster), formation.token, peerUrl(cluster, node)]
      const patch = restores.patch && patchInput(`${data}/${folder}/users`, restores.patch)
      // A patch removes the checksum. The upload has verified the file.
      const unproven = restores.isProven && patch === undefined ? '' : 'yes'
      const options = [`${user}:${group}`, neededKiB, unproven, raise, ...identity]
      const files = [snapshotFile(`${data}/${folder}/db`, restores), ...(patch ? [patch.file] : [])]
      const args = [data, wal, at.etcdctl, at.etcdutl, ...options]
      return {
        what: `restore the snapshot into ${data}`,
        why: 'the new cluster starts with its data',
        script:
          restores.isOnHost === true
            ? { text: restore, args: [...args, restores.file] }
            : { text: restore, args: patch ? [...args, '', ...patch.sizes] : args, files },
        timeoutMs: 1_800_000 + 3 * timeForSize(restores.sizeBytes),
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
      }
    })
  },
}

/** `up` ignores directories called `member.…`. restore-data.sh uses the same name. */
const folder = 'member.restoring'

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

const restore = shellFile(import.meta.url, './restore-data.sh')
