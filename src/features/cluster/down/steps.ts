import { shellFile } from '#base/shell-file.ts'
import { layoutOf } from '#deployed/layout.ts'
import { areInstalled } from '#desired/installed-binaries.ts'
import type { HostsStep } from '#desired/state.ts'
import type { Cluster } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { hasMemberData } from '#observe/data/member-data.ts'
import { memberAccess } from '#observe/etcdctl-shell.ts'
import { otherOwnerOf, formerConfigOf } from '#observe/foreign/ownership.ts'
import { portInHex } from '#observe/network/peer-connections.ts'
import { reachedHosts, type ReachedHost } from '#observe/state.ts'
import { managedWrappers } from '#observe/wrappers.ts'
import { endHold } from '#steps/holds.ts'
import { changeEach, memberFolders, stopped, without, type HostChange } from '#steps/host-change.ts'
import { loginRemoval } from '#steps/login/root-login.ts'
import { runs } from '#steps/stop.ts'

/**
 * Stops and disables all members at once, because the cluster is being removed. `reservedFor` keeps the steps of this
 * file out of users' playbooks, which would run them without the confirmation that `down` asks for.
 */
export const disableMember: HostsStep = {
  name: 'stop',
  reservedFor: 'down',
  next: ({ cluster }, observed) =>
    changeEach(observed, (hostState, host) => {
      if (!hostState.files.has(layoutOf(cluster).unit) && hostState.process === undefined) return undefined
      if (hostState.process === undefined && !hostState.unit.enabled && hostState.unit.active !== 'activating')
        return undefined
      const node = cluster.nodes.find(({ name }) => name === host)
      const othersRun = reachedHosts(observed).some(([name, other]) => name !== host && runs(other))
      // With these arguments, a leader waits until its followers have stopped. Otherwise it would spend seconds on
      // handing over to one that is stopping too.
      const leaderWaitArgs =
        node && othersRun && runs(hostState) ? [portInHex(node.peer.port), ...memberAccess(cluster, node)] : []
      return {
        what: 'stop and disable the member',
        why: 'the cluster is being removed',
        script: {
          text: disable,
          args: [cluster.service.name, ...leaderWaitArgs],
        },
        timeoutMs: 120_000,
        after: (before) => ({ ...stopped(before), unit: { ...before.unit, active: 'inactive', enabled: false } }),
      }
    }),
}

/**
 * Renames `member/` in the data directory and in a separate WAL directory. The renamed one stays in the same directory,
 * which may be a mount point. `--purge` deletes it instead, along with those that earlier runs have renamed.
 */
export function archiveData({ purge }: { purge: boolean }): HostsStep {
  return {
    name: 'data',
    reservedFor: 'down',
    next: ({ cluster }, observed) =>
      changeEach(observed, (hostState, host) => {
        const hostCluster = clusterOn(cluster, host)
        const { data, wal = '' } = hostCluster.paths
        const hasArchive = [...hostState.dataEntries, ...hostState.walEntries].some((entry) =>
          entry.startsWith('member.'),
        )
        if (!hasMemberData(hostCluster, hostState) && !(purge && hasArchive)) return undefined
        return {
          what: purge ? `delete the data in ${data}` : `rename the data in ${data}`,
          why: purge ? '--purge was given and confirmed' : 'data is deleted only with --purge',
          script: { text: purge ? deleteData : renameData, args: [data, wal] },
          timeoutMs: 300_000,
          after: (before) => ({ dataEntries: [], walEntries: [], files: without(before, memberFolders(hostCluster)) }),
        }
      }),
  }
}

/** Removes the unit, settings, certificates, binaries and bootstrap marker. The accounts stay, as they own the data. */
export const removeFiles: HostsStep = {
  name: 'files',
  reservedFor: 'down',
  next: ({ cluster, keepsBinaries = false, keepsSecrets = false, keepsUnitOn = [] }, observed) =>
    changeEach(observed, (hostState, host) => {
      // The member is gone, and its hold must not keep a later one on this host from starting.
      const hold = endHold(cluster, hostState)
      if (hold !== undefined) return hold
      // A restore also uses this step, to remove the old cluster. The new one can use this host's unit and
      // certificates.
      if (keepsUnitOn.includes(host)) return forgetCluster(cluster, hostState)
      // Remove root's password first. The step is called again afterwards, and then removes the other files.
      const login = keepsSecrets ? undefined : loginRemoval(cluster, hostState)
      if (login !== undefined) return login
      const ownsBinaries = areOwnBinaries(cluster, hostState)
      const remainingFiles = managedFiles(cluster, hostState, hasManagedBinaries(cluster, hostState) && !keepsBinaries)
      if (remainingFiles.length === 0) return undefined
      const layout = layoutOf(cluster)
      return {
        what: keepsBinaries ? 'remove service and settings' : 'remove service, binaries and settings',
        why: `files of the removed cluster: ${remainingFiles.join(', ')}`,
        script: {
          text: removeAll,
          args: [
            cluster.paths.bin,
            cluster.paths.config,
            layout.adminDir,
            layout.stateDir,
            layout.unit,
            managedWrappers(cluster, hostState).join(' '),
            // The script skips an empty argument.
            ownsBinaries && !keepsBinaries ? layout.binarySums : '',
            ownsBinaries ? layout.nextDir : '',
            formerConfigOf(cluster, hostState) ?? '',
            layout.etcd,
            layout.etcdctl,
            layout.etcdutl,
          ],
        },
        timeoutMs: 60_000,
        after: (before) => ({ formed: undefined, files: without(before, remainingFiles) }),
      }
    }),
}

/**
 * For a host that keeps its unit: removes only the files that belong to the old cluster ID. The state directory is
 * emptied but stays, as it shows that etcd-deploy has written the other files.
 */
function forgetCluster(cluster: Cluster, hostState: ReachedHost): HostChange | undefined {
  // `formed` is the marker file of a bootstrapped cluster.
  const { env, tokenKey, nextDir, stateDir, formed, wasReady } = layoutOf(cluster)
  const remainingFiles = [env, formed, wasReady].filter((path) => hostState.files.has(path))
  if (remainingFiles.length === 0) return undefined
  return {
    what: 'remove the settings',
    why: `files of the removed cluster: ${remainingFiles.join(', ')}`,
    script: { text: 'rm -rf -- "$1" "$2" "$3" "${4:?}"/*', args: [env, tokenKey, nextDir, stateDir] },
    timeoutMs: 60_000,
    after: (before) => ({ formed: undefined, files: without(before, remainingFiles) }),
  }
}

/**
 * Whether etcd-deploy may delete the binaries. With `binaries.installed` it never may, even if `adopt` has copied them
 * there, because a later `up` or restore has no other source.
 */
function areOwnBinaries(cluster: Cluster, hostState: ReachedHost): boolean {
  return otherOwnerOf(cluster, hostState, 'binaries') === undefined && !areInstalled(cluster, hostState)
}

/** Whether `removeFiles` finds binaries to delete. */
export function hasManagedBinaries(cluster: Cluster, hostState: ReachedHost): boolean {
  return hostState.files.has(layoutOf(cluster).binarySums) && areOwnBinaries(cluster, hostState)
}

function managedFiles(cluster: Cluster, hostState: ReachedHost, withBinaries: boolean): string[] {
  const layout = layoutOf(cluster)
  const binaryFiles = withBinaries ? [layout.binarySums] : []
  return [
    layout.unit,
    ...managedWrappers(cluster, hostState),
    layout.env,
    layout.tlsDir,
    layout.adminDir,
    layout.stateDir,
    layout.formed,
    ...binaryFiles,
  ].filter((path) => hostState.files.has(path))
}

const disable = shellFile(import.meta.url, './disable-member.sh')

const renameData = shellFile(import.meta.url, '../../../steps/rename-data.sh')

const deleteData = shellFile(import.meta.url, './delete-data.sh')

const removeAll = shellFile(import.meta.url, './remove-files.sh')
