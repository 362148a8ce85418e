import { shellFile } from '#base/shell-file.ts'
import { layoutOf } from '#deployed/layout.ts'
import { marksAsRoot } from '#deployed/service/unit.ts'
import { dataDirectories, type DesiredDirectory } from '#desired/data-directories.ts'
import type { EtcdStep, EtcdChange } from '#desired/state.ts'
import type { Cluster, HostCluster, NodeName } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { otherDataOwner } from '#observe/data/data-owner.ts'
import { reachedHosts, withFiles, type ObservedFile, type ReachedHost } from '#observe/state.ts'
import { changeEach, hostChange } from './host-change.ts'

/** Creates the directories and sets their permissions. Among existing files, only the data gets a new owner. */
export const directories: EtcdStep = {
  name: 'directories',
  next: ({ cluster }, observed) => [
    ...changeEach(observed, (on, host) => {
      const wrong = directoriesOf(clusterOn(cluster, host), on).filter((desired) => differs(on, desired))
      if (wrong.length === 0) return undefined
      const made = wrong.map(({ path, mode, owner, group }): [string, ObservedFile] => {
        const now = on.files.get(path)
        const account = { owner: owner ?? now?.owner ?? '', group: group ?? now?.group ?? '' }
        return [path, { type: 'directory', size: 0, modifiedS: 0, mode, ...account }]
      })
      const reasons = wrong.map(({ path }) => `${path} ${on.files.has(path) ? 'has other permissions' : 'missing'}`)
      return {
        what: 'create directories',
        why: reasons.join(', '),
        script: {
          text: makeDirectories,
          args: wrong.flatMap(({ path, mode, owner = '', group = '' }) => [path, mode.toString(8), owner, group]),
        },
        timeoutMs: 30_000,
        after: (now) => ({ files: withFiles(now, made) }),
      }
    }),
    ...reachedHosts(observed).flatMap(([host, on]) => giveData(cluster, host, on)),
  ],
}

function directoriesOf(cluster: HostCluster, on: ReachedHost): DesiredDirectory[] {
  const { paths, service } = cluster
  const at = layoutOf(cluster)
  const root = { owner: 'root', group: 'root' }
  const secured = cluster.tls.mode !== 'off'
  return [
    // Leave the permissions of an existing directory such as /usr/local/bin to the host.
    ...(on.files.has(paths.bin) ? [] : [{ path: paths.bin, mode: 0o755, ...root }]),
    { path: paths.config, mode: 0o750, owner: 'root', group: service.group },
    ...(secured || cluster.auth ? [{ path: at.tlsDir, mode: 0o750, owner: 'root', group: service.group }] : []),
    ...(secured ? [{ path: at.adminDir, mode: 0o750, owner: 'root', group: service.adminGroup }] : []),
    // The previous tool still uses the directories of a member that is not converted yet.
    ...(on.found === undefined ? dataDirectories(cluster, on) : []),
    { path: at.stateDir, mode: 0o750, owner: 'root', group: service.group },
    marksAsRoot(on.systemd)
      ? { path: at.readyDir, mode: 0o750, owner: 'root', group: service.group }
      : { path: at.readyDir, mode: 0o700, owner: service.user, group: service.group },
  ]
}

function differs(on: ReachedHost, desired: DesiredDirectory): boolean {
  const observed = on.files.get(desired.path)
  if (observed === undefined) return true
  const { mode, owner = observed.owner, group = observed.group } = desired
  return observed.mode !== mode || observed.owner !== owner || observed.group !== group
}

const makeDirectories = shellFile(import.meta.url, './make-directories.sh')

/** Gives the data of a stopped member to the account that runs etcd. */
export function giveData(cluster: Cluster, host: NodeName, on: ReachedHost): EtcdChange[] {
  const own = clusterOn(cluster, host)
  const { paths, service } = own
  const owner = otherDataOwner(own, on)
  if (owner === undefined || owner.isInUse) return []
  const account = `${service.user}:${service.group}`
  const parts = [paths.data, ...(paths.wal === undefined ? [] : [paths.wal])].map((path) => `${path}/member`)
  return [
    hostChange(host, {
      what: `give the data in ${paths.data} to ${account}`,
      why: `it belongs to ${owner.user}:${owner.group}, and etcd runs as ${account}`,
      script: {
        text: changeOwner,
        args: [account, ...parts],
      },
      timeoutMs: 300_000,
      after: ({ files }) => ({
        files: new Map(
          [...files].map(([path, file]) => [
            path,
            parts.some((part) => `${path}/`.startsWith(`${part}/`))
              ? { ...file, owner: service.user, group: service.group }
              : file,
          ]),
        ),
      }),
    }),
  ]
}

const changeOwner = shellFile(import.meta.url, './change-owner.sh')
