import type { Inventory } from '../define.ts'
import { pathText, type InventoryProblem } from '../mistakes/describe.ts'
import type { Partly } from '../partly.ts'
import { copyPaths } from '../paths/copy-paths.ts'
import { canonicalPath, isWithin } from '../paths/host-path.ts'
import { defaultPaths, pathOptions } from '../paths/path-presets.ts'

export function defaultBackupDirectory(service: string): string {
  return `/var/backups/${service}`
}

/**
 * Checks that backups are not in a directory that the command `down` renames or removes when it removes the cluster.
 */
export function backupProblems(inventory: Partly<Inventory>): InventoryProblem[] {
  const { backup } = inventory
  if (backup === false || backup?.directory === undefined) return []
  const collisions = directoryCollisions(inventory, canonicalPath(backup.directory))
  return collisions.map((reason) => ({ path: ['backup', 'directory'], reason }))
}

/** Returns a sentence for each directory of the cluster that contains this one. */
export function directoryCollisions({ paths, nodes = {} }: Partly<Inventory>, directory: string): string[] {
  const common = { ...defaultPaths(paths), ...pathOptions(paths) }
  const folders = [
    ...Object.entries(common).map(([key, folder]) => [pathText(['paths', key]), folder]),
    ...Object.entries(nodes).flatMap(([name, node]) =>
      Object.entries(node?.paths ?? {}).map(([key, folder]) => [pathText(['nodes', name, 'paths', key]), folder]),
    ),
    ['the directory of etcd-deploy', '/var/lib/etcd-deploy'],
  ]
  return folders.flatMap(([name = '', folder]) =>
    folder !== undefined && isWithin(directory, canonicalPath(folder))
      ? [`${directory} is inside ${name} (${canonicalPath(folder)})`]
      : [],
  )
}

/**
 * Warns about `backup.copyWith`, the command that copies each backup to another place: if a single host has none, or if
 * it names a path that the systemd sandbox of the backup job hides.
 */
export function backupRuleWarnings({ backup, nodes = {} }: Partly<Inventory>): string[] {
  if (backup === undefined || backup === false) return []
  if (backup.copyWith === undefined)
    return Object.keys(nodes).length === 1
      ? ['backup: the only host has both the data and its backups: set backup.copyWith to copy them to another place']
      : []
  const words = backup.copyWith.filter((word) => word !== undefined)
  return copyPaths(words).flatMap((path) => {
    const hidden = ['/home', '/root'].find((folder) => isWithin(path, folder))
    return hidden === undefined
      ? []
      : `backup.copyWith: the sandbox of the job hides ${hidden} of the host, and so ${path}: use another directory, such as one in /mnt`
  })
}
