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
import { ownWrappers } from '#observe/wrappers.ts'
import { changeEach, memberFolders, stopped, without, type HostChange } from '#steps/host-change.ts'
import { loginRemoval } from '#steps/login/root-login.ts'
import { runs } from '#steps/stop.ts'

/** Stops and disables all members at once, because the cluster is being removed. */
export const disableMember: HostsStep = {
  name: 'stop',
  reservedFor: 'down',
  next: ({ cluster }, observed) =>
    changeEach(observed, (on, host) => {
      if (!on.files.has(layoutOf(cluster).unit) && on.process === undefined) return undefined
      if (on.process === undefined && !on.unit.enabled && on.unit.active !== 'activating') return undefined
      const node = cluster.nodes.find(({ name }) => name === host)
      const othersRun = reachedHosts(observed).some(([name, other]) => name !== host && runs(other))
      const ofLeader = node && othersRun && runs(on) ? [portInHex(node.peer.port), ...memberAccess(cluster, node)] : []
      return {
        what: 'stop and disable the member',
        why: 'the cluster is being removed',
        script: {
          text: disable,
          args: [cluster.service.name, ...ofLeader],
        },
        timeoutMs: 120_000,
        after: (now) => ({ ...stopped(now), unit: { ...now.unit, active: 'inactive', enabled: false } }),
      }
    }),
}

/**
 * Renames `member/` in the data directory and in a separate WAL directory, or deletes it with `--purge`. It stays in
 * the same directory, which may be a mount point.
 */
export function archiveData({ purge }: { purge: boolean }): HostsStep {
  return {
    name: 'data',
    reservedFor: 'down',
    next: ({ cluster }, observed) =>
      changeEach(observed, (on, host) => {
        const own = clusterOn(cluster, host)
        const { data, wal = '' } = own.paths
        const hasArchive = [...on.dataEntries, ...on.walEntries].some((entry) => entry.startsWith('member.'))
        if (!hasMemberData(own, on) && !(purge && hasArchive)) return undefined
        return {
          what: purge ? `delete the data in ${data}` : `rename the data in ${data}`,
          why: purge ? '--purge was given and confirmed' : 'data is deleted only with --purge',
          script: { text: purge ? deleteData : renameData, args: [data, wal] },
          timeoutMs: 300_000,
          after: (now) => ({ dataEntries: [], walEntries: [], files: without(now, memberFolders(own)) }),
        }
      }),
  }
}

/** Removes the unit, settings, certificates, binaries and formed marker. The accounts stay, as they own the data. */
export const removeFiles: HostsStep = {
  name: 'files',
  reservedFor: 'down',
  next: ({ cluster, keepsBinaries = false, keepsSecrets = false, keepsUnitOn = [] }, observed) =>
    changeEach(observed, (on, host) => {
      if (keepsUnitOn.includes(host)) return forgetCluster(cluster, on)
      const login = keepsSecrets ? undefined : loginRemoval(cluster, on)
      if (login !== undefined) return login
      const areOwn = areOwnBinaries(cluster, on)
      const left = ours(cluster, on, hasOwnBinaries(cluster, on) && !keepsBinaries)
      if (left.length === 0) return undefined
      const at = layoutOf(cluster)
      return {
        what: keepsBinaries ? 'remove service and settings' : 'remove service, binaries and settings',
        why: `files of the removed cluster: ${left.join(', ')}`,
        script: {
          text: removeAll,
          args: [
            cluster.paths.bin,
            cluster.paths.config,
            at.adminDir,
            at.stateDir,
            at.unit,
            ownWrappers(cluster, on).join(' '),
            areOwn && !keepsBinaries ? at.binarySums : '',
            areOwn ? at.nextDir : '',
            formerConfigOf(cluster, on) ?? '',
            at.etcd,
            at.etcdctl,
            at.etcdutl,
          ],
        },
        timeoutMs: 60_000,
        after: (now) => ({ formed: undefined, files: without(now, left) }),
      }
    }),
}

/** Removes only what belongs to one cluster ID. The state directory stays, as it shows who has made the other files. */
function forgetCluster(cluster: Cluster, on: ReachedHost): HostChange | undefined {
  const { env, tokenKey, nextDir, stateDir, formed, wasReady } = layoutOf(cluster)
  const left = [env, formed, wasReady].filter((path) => on.files.has(path))
  if (left.length === 0) return undefined
  return {
    what: 'remove the settings',
    why: `files of the removed cluster: ${left.join(', ')}`,
    script: { text: 'rm -rf -- "$1" "$2" "$3" "${4:?}"/*', args: [env, tokenKey, nextDir, stateDir] },
    timeoutMs: 60_000,
    after: (now) => ({ formed: undefined, files: without(now, left) }),
  }
}

/**
 * Binaries of `binaries.installed` never count as ours, even if `adopt` has copied them there, because a later `up` or
 * restore has no other source.
 */
function areOwnBinaries(cluster: Cluster, on: ReachedHost): boolean {
  return otherOwnerOf(cluster, on, 'binaries') === undefined && !areInstalled(cluster, on)
}

/** Whether `removeFiles` finds binaries to delete. */
export function hasOwnBinaries(cluster: Cluster, on: ReachedHost): boolean {
  return on.files.has(layoutOf(cluster).binarySums) && areOwnBinaries(cluster, on)
}

function ours(cluster: Cluster, on: ReachedHost, withBinaries: boolean): string[] {
  const at = layoutOf(cluster)
  const pushed = withBinaries ? [at.binarySums] : []
  return [
    at.unit,
    ...ownWrappers(cluster, on),
    at.env,
    at.tlsDir,
    at.adminDir,
    at.stateDir,
    at.formed,
    ...pushed,
  ].filter((path) => on.files.has(path))
}

const disable = shellFile(import.meta.url, './disable-member.sh')

const renameData = shellFile(import.meta.url, '../../../steps/rename-data.sh')

const deleteData = shellFile(import.meta.url, './delete-data.sh')

const removeAll = shellFile(import.meta.url, './remove-files.sh')
