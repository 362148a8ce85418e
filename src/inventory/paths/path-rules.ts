import type { Inventory, PathOptions } from '../define.ts'
import { pathText, type InventoryProblem } from '../mistakes/describe.ts'
import type { Partly } from '../partly.ts'
import { canonicalPath, isWithin, ownFolderProblem } from './host-path.ts'
import { defaultPaths, pathOptions } from './path-presets.ts'

/** Checks that only etcd uses the directories whose mode and owner etcd-deploy sets, and that none are nested. */
export function pathProblems(inventory: Partly<Inventory>): InventoryProblem[] {
  const { service, nodes = {} } = inventory
  const given = pathOptions(inventory.paths)
  const common = { ...defaultPaths(inventory.paths), ...given }
  return [
    ...folderProblems(given, common),
    ...Object.entries(nodes).flatMap(([name, node]) =>
      folderProblems(node?.paths ?? {}, { ...common, ...node?.paths }, ['nodes', name]),
    ),
    ...wrapperProblems(inventory, service?.name ?? 'etcd'),
    ...hiddenWrapper(common),
    ...installedProblems(inventory),
  ]
}

type Folders = Partly<PathOptions>
const keys = ['bin', 'config', 'data', 'wal'] as const
type Key = (typeof keys)[number]

/** `given` has the `paths` that the inventory sets below `above`. `all` adds the other directories of the host. */
function folderProblems(given: Folders, all: Folders, above: readonly string[] = []): InventoryProblem[] {
  const pathOf = (key: Key): string[] => [...(given[key] === undefined ? [] : above), 'paths', key]
  const own = keys.flatMap((key): InventoryProblem[] => {
    const path = given[key]
    const reason =
      path === undefined || key === 'bin' ? undefined : ownFolderProblem(path, key === 'config' ? 'config' : 'data')
    return reason === undefined ? [] : [{ path: pathOf(key), reason }]
  })
  // For a node, check only pairs that include one of its own directories. The common ones were checked already.
  const isNew = (key: Key): boolean => above.length === 0 || given[key] !== undefined
  return [...own, ...overlaps(all, pathOf, isNew), ...reserved(given, all.config ?? '', pathOf)]
}

function overlaps(all: Folders, pathOf: (key: Key) => string[], isNew: (key: Key) => boolean): InventoryProblem[] {
  const entries = keys.flatMap((key) => {
    const path = all[key]
    return path === undefined ? [] : [[key, canonicalPath(path)] as const]
  })
  return entries.flatMap(([key, path], index) =>
    entries.slice(index + 1).flatMap(([other, otherPath]): InventoryProblem[] => {
      if (!isNew(key) && !isNew(other)) return []
      const nameOf = (each: Key): string => pathText(pathOf(each))
      if (path === otherPath) {
        const [wrong, first] = isNew(other) ? [other, key] : [key, other]
        return [{ path: pathOf(wrong), reason: `${path} is also ${nameOf(first)}: each needs its own directory` }]
      }
      // A separate file system for the WAL is often mounted in the data directory, where etcd uses only `member/`.
      if (key === 'data' && other === 'wal' && !isWithin(otherPath, `${path}/member`)) return []
      if (isWithin(otherPath, path))
        return [{ path: pathOf(other), reason: `${otherPath} is inside ${nameOf(key)} (${path})` }]
      return isWithin(path, otherPath)
        ? [{ path: pathOf(key), reason: `${path} is inside ${nameOf(other)} (${otherPath})` }]
        : []
    }),
  )
}

/** Checks that no path is in a directory that etcd-deploy needs for its own files. */
function reserved(given: Folders, config: string, pathOf: (key: Key) => string[]): InventoryProblem[] {
  const own = ['admin', 'backup'].map((name) => `${canonicalPath(config)}-${name}`)
  return keys.flatMap((key) => {
    const path = canonicalPath(given[key] ?? '')
    const taken = ['/var/lib/etcd-deploy', ...own].find((folder) => isWithin(path, folder))
    return taken === undefined ? [] : [{ path: pathOf(key), reason: `${taken} contains etcd-deploy's own files` }]
  })
}

/** In the directory of the binaries, the wrapper would replace the real etcdctl and call itself. */
function wrapperProblems({ paths, binaries }: Partly<Inventory>, service: string): InventoryProblem[] {
  if (service !== 'etcd') return []
  const { bin, wrapper } = pathOptions(paths)
  const place = canonicalPath(wrapper ?? '/usr/local/bin')
  const installed = installedFolders(binaries)
  const folders = [
    { path: ['paths', 'bin'], folder: bin ?? (installed.length === 0 ? defaultPaths(paths).bin : undefined) },
    ...installed,
  ]
  return folders.flatMap(({ path, folder }) => {
    if (folder === undefined || canonicalPath(folder) !== place) return []
    if (wrapper !== undefined)
      return [
        { path: ['paths', 'wrapper'], reason: `${place} contains the real etcdctl, which the wrapper would replace` },
      ]
    const reason = `${place}/etcdctl is the wrapper that adds endpoints and certificate: use another directory for etcd, such as /opt/etcd/bin, or set paths.wrapper`
    return [{ path, reason }]
  })
}

function hiddenWrapper({ wrapper, ...all }: Folders): InventoryProblem[] {
  return (['config', 'data', 'wal'] as const).flatMap((key) => {
    const folder = all[key]
    if (wrapper === undefined || folder === undefined || !isWithin(canonicalPath(wrapper), canonicalPath(folder)))
      return []
    return [
      { path: ['paths', 'wrapper'], reason: `${wrapper} is inside paths.${key} (${folder}), which users cannot read` },
    ]
  })
}

/** The unit has the same path of etcd on all hosts. */
function installedProblems({ paths, binaries }: Partly<Inventory>): InventoryProblem[] {
  const installed = installedFolders(binaries)
  const [first] = installed
  if (first === undefined) return []
  const own = pathOptions(paths).bin
  const bin = own ?? first.folder
  const others = installed.filter(({ folder }) => canonicalPath(folder) !== canonicalPath(bin))
  const problems = others.map(({ path, folder }) => ({
    path,
    reason: `${folder} is not ${bin}: etcd must be in the same directory on all hosts`,
  }))
  const pushed =
    typeof binaries === 'object' && !('installed' in binaries) && Object.keys(binaries).length > installed.length
  if (!pushed || own !== undefined) return problems
  return [
    ...problems,
    {
      path: first.path,
      reason: `etcd for the other architectures would be installed in ${bin} too: to allow it, set paths.bin: '${bin}'`,
    },
  ]
}

export function installedFolders(binaries: Partly<Inventory['binaries']>): { path: string[]; folder: string }[] {
  if (typeof binaries !== 'object') return []
  if ('installed' in binaries)
    return typeof binaries.installed === 'string'
      ? [{ path: ['binaries', 'installed'], folder: binaries.installed }]
      : []
  return Object.entries(binaries).flatMap(([architecture, source]: [string, unknown]) => {
    if (typeof source !== 'object' || source === null || !('installed' in source)) return []
    return [{ path: ['binaries', architecture, 'installed'], folder: String(source.installed) }]
  })
}
