import { possibleWrappers, wrapperFolders, wrapperPath } from '#deployed/layout.ts'
import type { Cluster } from '#inventory/model.ts'
import { realPath, restrictionOf } from './disk/mount-options.ts'
import { managedBy } from './foreign/ownership.ts'
import type { ReachedHost } from './state.ts'

/** The paths at which the host should have the wrapper of this tool. Files of other programs are never replaced. */
export function wrapperPlaces(cluster: Cluster, on: ReachedHost, tool: 'etcdctl' | 'etcdutl'): string[] {
  const own = ownWrappers(cluster, on)
  const pathIn = (folder: string): string => wrapperPath(cluster, tool, folder)
  const { usual, writable, sudo } = wrapperFolders
  const first = restrictionOf(usual, on) === undefined ? usual : writable
  const needed = on.sudoPath?.includes(first) === false ? [first, sudo] : [first]
  // An existing wrapper stays: scripts may use its path, and the sudo of another user may search other directories.
  const automatic = [usual, writable, sudo].filter((folder) => needed.includes(folder) || own.includes(pathIn(folder)))
  const paths = (cluster.paths.wrapper === undefined ? automatic : [cluster.paths.wrapper]).map(pathIn)
  const isFree = (path: string): boolean => !on.files.has(path) && restrictionOf(path, on) === undefined
  // Through a linked directory, a path can be that of the real program or of another wrapper.
  const taken = [`${cluster.paths.bin}/${tool}`, ...paths].map((path) => realPath(path, on))
  return paths.filter(
    (path, index) => taken.indexOf(realPath(path, on)) > index && (own.includes(path) || isFree(path)),
  )
}

/** The wrappers of this cluster that exist on the host and can be changed. */
export function ownWrappers(cluster: Cluster, on: ReachedHost): string[] {
  return possibleWrappers(cluster).filter((path) => {
    const file = on.files.get(path)
    return file?.type === 'file' && managedBy(file.text ?? '') === cluster.name && restrictionOf(path, on) !== 'ro'
  })
}
