import { shellFile } from '#base/shell-file.ts'
import { layoutOf } from '#deployed/layout.ts'
import { canRunHooksAsRoot } from '#deployed/service/unit.ts'
import { dataDirectories, type DesiredDirectory } from '#desired/data-directories.ts'
import type { EtcdStep, EtcdChange } from '#desired/state.ts'
import type { Cluster, HostCluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { otherDataOwner } from '#observe/data/data-owner.ts'
import { isHealthy } from '#observe/members.ts'
import { forRunningMember, hasOwners } from '#observe/renumbered.ts'
import {
  reached,
  reachedHosts,
  withFiles,
  type ObservedFile,
  type ObservedState,
  type ReachedHost,
} from '#observe/state.ts'
import { changeEach, hostChange } from './host-change.ts'
import { withDirectoryTest } from './prove-directories.ts'

/**
 * The step that creates a member's directories and sets their permissions. It leaves the files in them alone, except
 * that etcd's data gets the right owner. `next` returns the changes that are still needed, and the `after` of a change
 * predicts the state of the host once it has run.
 */
export const directories: EtcdStep = {
  name: 'directories',
  next: ({ cluster }, observed) => [
    ...withTests(
      cluster,
      observed,
      changeEach(observed, (hostState, host) => {
        const wrong = wrongDirectories(clusterOn(cluster, host), hostState)
        if (wrong.length === 0) return undefined
        const predicted = wrong.map(({ path, mode, owner, group }): [string, ObservedFile] => {
          const existing = hostState.files.get(path)
          const account = { owner: owner ?? existing?.owner ?? '', group: group ?? existing?.group ?? '' }
          return [path, { type: 'directory', size: 0, modifiedS: 0, mode, ...account }]
        })
        const reasons = wrong.map(
          ({ path }) => `${path} ${hostState.files.has(path) ? 'has other permissions' : 'missing'}`,
        )
        return {
          what: 'create directories',
          why: reasons.join(', '),
          script: {
            text: makeDirectories,
            args: wrong
              .map((desired) => forRunningMember(desired, hostState))
              .flatMap(({ path, mode, owner = '', group = '' }) => [path, mode.toString(8), owner, group]),
          },
          timeoutMs: 30_000,
          after: (before) => ({ files: withFiles(before, predicted) }),
        }
      }),
    ),
    ...reachedHosts(observed).flatMap(([host, hostState]) => changeDataOwner(cluster, host, hostState)),
  ],
}

/**
 * A running member reads its keys at each connection, so other permissions can lock its clients out. This adds a test
 * to the changes that set such permissions.
 */
function withTests(cluster: Cluster, observed: ObservedState, changes: EtcdChange[]): EtcdChange[] {
  const atRisk = cluster.nodes.filter(({ name }) => {
    const hostState = reached(observed, name)
    if (hostState === undefined || hostState.found !== undefined || !isHealthy(hostState)) return false
    return wrongDirectories(clusterOn(cluster, name), hostState).some(({ path }) => hostState.files.has(path))
  })
  return changes.flatMap((change) => {
    const node = atRisk.find(({ name }) => name === change.host)
    return node === undefined ? change : withDirectoryTest(change, cluster, node)
  })
}

function wrongDirectories(cluster: HostCluster, hostState: ReachedHost): DesiredDirectory[] {
  return desiredDirectories(cluster, hostState).filter((desired) => differs(hostState, desired))
}

function desiredDirectories(cluster: HostCluster, hostState: ReachedHost): DesiredDirectory[] {
  const { paths, service } = cluster
  const layout = layoutOf(cluster)
  const root = { owner: 'root', group: 'root' }
  const hasTls = cluster.tls.mode !== 'off'
  return [
    // Leave the permissions of an existing directory such as /usr/local/bin to the host.
    ...(hostState.files.has(paths.bin) ? [] : [{ path: paths.bin, mode: 0o755, ...root }]),
    { path: paths.config, mode: 0o750, owner: 'root', group: service.group },
    ...(hasTls || cluster.auth ? [{ path: layout.tlsDir, mode: 0o750, owner: 'root', group: service.group }] : []),
    ...(hasTls ? [{ path: layout.adminDir, mode: 0o750, owner: 'root', group: service.adminGroup }] : []),
    // `found` is a member that another tool has set up. Until it is converted, that tool still uses its directories.
    ...(hostState.found === undefined ? dataDirectories(cluster, hostState) : []),
    { path: layout.stateDir, mode: 0o750, owner: 'root', group: service.group },
    // The unit writes a file here once the member is ready: as root if systemd is new enough, otherwise as etcd's user.
    canRunHooksAsRoot(hostState.systemd)
      ? { path: layout.readyDir, mode: 0o750, owner: 'root', group: service.group }
      : { path: layout.readyDir, mode: 0o700, owner: service.user, group: service.group },
  ]
}

function differs(hostState: ReachedHost, desired: DesiredDirectory): boolean {
  const observed = hostState.files.get(desired.path)
  return observed === undefined || observed.mode !== desired.mode || !hasOwners(observed, desired, hostState)
}

const makeDirectories = shellFile(import.meta.url, './make-directories.sh')

/** Gives the data to the account that the inventory names for etcd, unless etcd still runs as its present owner. */
export function changeDataOwner(cluster: Cluster, host: NodeName, hostState: ReachedHost): EtcdChange[] {
  const hostCluster = clusterOn(cluster, host)
  const { paths, service } = hostCluster
  const owner = otherDataOwner(hostCluster, hostState)
  if (owner === undefined || owner.isInUse) return []
  const account = `${service.user}:${service.group}`
  const memberDirs = [paths.data, ...(paths.wal === undefined ? [] : [paths.wal])].map((path) => `${path}/member`)
  return [
    hostChange(host, {
      what: `give the data in ${paths.data} to ${account}`,
      why: `it belongs to ${owner.user}:${owner.group}, and etcd runs as ${account}`,
      script: {
        text: changeOwner,
        args: [account, ...memberDirs],
      },
      timeoutMs: 300_000,
      after: ({ files }) => ({
        files: new Map(
          [...files].map(([path, file]) => [
            path,
            memberDirs.some((dir) => `${path}/`.startsWith(`${dir}/`))
              ? { ...file, owner: service.user, group: service.group }
              : file,
          ]),
        ),
      }),
    }),
  ]
}

const changeOwner = shellFile(import.meta.url, './change-owner.sh')
