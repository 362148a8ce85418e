import { possibleWrappers, wrapperFolders, wrapperPath } from '#deployed/layout.ts'
import type { Cluster } from '#inventory/model.ts'
import { realPath, restrictionOf } from './disk/mount-options.ts'
import { managedBy } from './foreign/ownership.ts'
import type { ReachedHost } from './state.ts'

/**
 * The paths at which the host should have the wrapper of this tool: a script for people, which runs the real program
 * for the local member. Files of other programs are never replaced.
 */
export function wrapperPaths(cluster: Cluster, hostState: ReachedHost, tool: 'etcdctl' | 'etcdutl'): string[] {
  const existing = managedWrappers(cluster, hostState)
  const pathIn = (directory: string): string => wrapperPath(cluster, tool, directory)
  const { usual, writable, sudo } = wrapperFolders
  const first = restrictionOf(usual, hostState) === undefined ? usual : writable
  // If sudo does not search that directory, add one that it does search.
  const needed = hostState.sudoPath?.includes(first) === false ? [first, sudo] : [first]
  // An existing wrapper stays: scripts may use its path, and the sudo of another user may search other directories.
  const automatic = [usual, writable, sudo].filter(
    (directory) => needed.includes(directory) || existing.includes(pathIn(directory)),
  )
  const paths = (cluster.paths.wrapper === undefined ? automatic : [cluster.paths.wrapper]).map(pathIn)
  const isFree = (path: string): boolean => !hostState.files.has(path) && restrictionOf(path, hostState) === undefined
  // Through a linked directory, a path can be that of the real program or of another wrapper.
  const taken = [`${cluster.paths.bin}/${tool}`, ...paths].map((path) => realPath(path, hostState))
  return paths.filter(
    (path, index) => taken.indexOf(realPath(path, hostState)) > index && (existing.includes(path) || isFree(path)),
  )
}

/** The wrappers of this cluster that exist on the host and can be changed. */
export function managedWrappers(cluster: Cluster, hostState: ReachedHost): string[] {
  return possibleWrappers(cluster).filter((path) => {
    const file = hostState.files.get(path)
    return (
      file?.type === 'file' && managedBy(file.text ?? '') === cluster.name && restrictionOf(path, hostState) !== 'ro'
    )
  })
}
