import { shellFile } from '#base/shell-file.ts'
import { layoutOf } from '#deployed/layout.ts'
import type { EtcdChange } from '#desired/state.ts'
import type { Cluster } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { renumberings } from '#observe/renumbered.ts'
import { reached, withHost, type ObservedFile, type ObservedState } from '#observe/state.ts'

/** Extends the restart of a member whose account has new IDs, so that its files get them at the last moment. */
export function withRenumberedFiles(restart: EtcdChange, cluster: Cluster, observed: ObservedState): EtcdChange {
  const hostState = reached(observed, restart.host)
  const changed = hostState === undefined ? [] : renumberings(hostState)
  if (changed.length === 0) return restart
  const { paths, service } = clusterOn(cluster, restart.host)
  const folders = [
    paths.config,
    layoutOf(cluster).stateDir,
    paths.data,
    ...(paths.wal === undefined ? [] : [paths.wal]),
  ]
  const oldId = (wanted: string): string => String(changed.find(({ kind }) => kind === wanted)?.ofProcess ?? '')
  const { text, args = [] } = restart.script
  // `stat` prints this name for an ID that no account has.
  const renamed = (file: ObservedFile): ObservedFile => ({
    ...file,
    owner: file.owner === 'UNKNOWN' ? service.user : file.owner,
    group: file.group === 'UNKNOWN' ? service.group : file.group,
  })
  return {
    ...restart,
    repairs: folders,
    script: {
      ...restart.script,
      text: renumberFiles + text,
      args: [service.user, oldId('user'), service.group, oldId('group'), folders.join(' '), ...args],
    },
    predict: (before) =>
      withHost(restart.predict(before), restart.host, ({ files }) => ({
        files: new Map([...files].map(([path, file]) => [path, renamed(file)])),
      })),
  }
}

const renumberFiles = shellFile(import.meta.url, './renumber-files.sh')
