import type { Inventory, PathOptions } from '../define.ts'
import { pathText, type InventoryProblem } from '../mistakes/describe.ts'
import type { Partly } from '../partly.ts'
import { canonicalPath, isWithin, managedFolderProblem } from './host-path.ts'
import { defaultPaths, pathOptions } from './path-presets.ts'

/**
 * Checks the directories in the inventory. etcd-deploy sets their mode and owner, so they must be etcd's alone, and
 * must not be nested. Each problem has a `path`, which is the list of keys that leads to the mistake in the inventory.
 */
export function pathRuleProblems(inventory: Partly<Inventory>): InventoryProblem[] {
  const { service, nodes = {} } = inventory
  const explicit = pathOptions(inventory.paths)
  const common = { ...defaultPaths(inventory.paths), ...explicit }
  return [
    ...folderProblems(explicit, common),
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

/**
 * Checks the directories of the cluster, or those of one node if `nodeKeys` is `['nodes', NAME]`. `explicit` has the
 * `paths` that the inventory sets at that level, and `all` adds the inherited and default ones.
 */
function folderProblems(explicit: Folders, all: Folders, nodeKeys: readonly string[] = []): InventoryProblem[] {
  const inventoryKeysOf = (key: Key): string[] => [...(explicit[key] === undefined ? [] : nodeKeys), 'paths', key]
  const directoryProblems = keys.flatMap((key): InventoryProblem[] => {
    const path = explicit[key]
    const reason =
      path === undefined || key === 'bin' ? undefined : managedFolderProblem(path, key === 'config' ? 'config' : 'data')
    return reason === undefined ? [] : [{ path: inventoryKeysOf(key), reason }]
  })
  // For a node, check only pairs that include one of its own directories. The common ones were checked already.
  const needsCheck = (key: Key): boolean => nodeKeys.length === 0 || explicit[key] !== undefined
  return [
    ...directoryProblems,
    ...overlaps(all, inventoryKeysOf, needsCheck),
    ...reservedProblems(explicit, all.config ?? '', inventoryKeysOf),
  ]
}

function overlaps(
  all: Folders,
  inventoryKeysOf: (key: Key) => string[],
  needsCheck: (key: Key) => boolean,
): InventoryProblem[] {
  const entries = keys.flatMap((key) => {
    const path = all[key]
    return path === undefined ? [] : [[key, canonicalPath(path)] as const]
  })
  return entries.flatMap(([key, path], index) =>
    entries.slice(index + 1).flatMap(([other, otherPath]): InventoryProblem[] => {
      if (!needsCheck(key) && !needsCheck(other)) return []
      const nameOf = (each: Key): string => pathText(inventoryKeysOf(each))
      if (path === otherPath) {
        const [wrong, first] = needsCheck(other) ? [other, key] : [key, other]
        return [
          { path: inventoryKeysOf(wrong), reason: `${path} is also ${nameOf(first)}: each needs its own directory` },
        ]
      }
      // A separate file system for the WAL is often mounted in the data directory, where etcd uses only `member/`.
      if (key === 'data' && other === 'wal' && !isWithin(otherPath, `${path}/member`)) return []
      if (isWithin(otherPath, path))
        return [{ path: inventoryKeysOf(other), reason: `${otherPath} is inside ${nameOf(key)} (${path})` }]
      return isWithin(path, otherPath)
        ? [{ path: inventoryKeysOf(key), reason: `${path} is inside ${nameOf(other)} (${otherPath})` }]
        : []
    }),
  )
}

/** Checks that no path is in a directory that etcd-deploy needs for its own files. */
function reservedProblems(
  explicit: Folders,
  config: string,
  inventoryKeysOf: (key: Key) => string[],
): InventoryProblem[] {
  const toolDirectories = ['admin', 'backup'].map((name) => `${canonicalPath(config)}-${name}`)
  return keys.flatMap((key) => {
    const path = canonicalPath(explicit[key] ?? '')
    const reservedDirectory = ['/var/lib/etcd-deploy', ...toolDirectories].find((folder) => isWithin(path, folder))
    return reservedDirectory === undefined
      ? []
      : [{ path: inventoryKeysOf(key), reason: `${reservedDirectory} contains etcd-deploy's own files` }]
  })
}

/**
 * The wrapper is a script named etcdctl that etcd-deploy installs in `paths.wrapper`; it runs the real program with
 * endpoints and certificate. Rejects it in the directory of the binaries, where it would replace the real etcdctl and
 * call itself.
 */
function wrapperProblems({ paths, binaries }: Partly<Inventory>, service: string): InventoryProblem[] {
  // Only the default service has a wrapper that is named etcdctl.
  if (service !== 'etcd') return []
  const { bin, wrapper } = pathOptions(paths)
  const wrapperDirectory = canonicalPath(wrapper ?? '/usr/local/bin')
  const installed = installedFolders(binaries)
  const folders = [
    { path: ['paths', 'bin'], folder: bin ?? (installed.length === 0 ? defaultPaths(paths).bin : undefined) },
    ...installed,
  ]
  return folders.flatMap(({ path, folder }) => {
    if (folder === undefined || canonicalPath(folder) !== wrapperDirectory) return []
    if (wrapper !== undefined)
      return [
        {
          path: ['paths', 'wrapper'],
          reason: `${wrapperDirectory} contains the real etcdctl, which the wrapper would replace`,
        },
      ]
    const reason = `${wrapperDirectory}/etcdctl is the wrapper that adds endpoints and certificate: use another directory for etcd, such as /opt/etcd/bin, or set paths.wrapper`
    return [{ path, reason }]
  })
}

/** Rejects the wrapper in one of etcd's private directories, where users could not run it. */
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

/**
 * `binaries.installed` names the directory of an etcd that the user has installed. Checks that it is the same for all
 * architectures, because the unit has the same path on all hosts.
 */
function installedProblems({ paths, binaries }: Partly<Inventory>): InventoryProblem[] {
  const installed = installedFolders(binaries)
  const [first] = installed
  if (first === undefined) return []
  const explicitBin = pathOptions(paths).bin
  const bin = explicitBin ?? first.folder
  const others = installed.filter(({ folder }) => canonicalPath(folder) !== canonicalPath(bin))
  const problems = others.map(({ path, folder }) => ({
    path,
    reason: `${folder} is not ${bin}: etcd must be in the same directory on all hosts`,
  }))
  // Some architectures use the user's own etcd, while etcd-deploy installs it for the others. It would write into the
  // user's directory on those hosts, which `paths.bin` must allow explicitly.
  const installsForOthers =
    typeof binaries === 'object' && !('installed' in binaries) && Object.keys(binaries).length > installed.length
  if (!installsForOthers || explicitBin !== undefined) return problems
  return [
    ...problems,
    {
      path: first.path,
      reason: `etcd for the other architectures would be installed in ${bin} too: to allow it, set paths.bin: '${bin}'`,
    },
  ]
}

/** The directories in which the user has installed etcd (`binaries.installed`), each with its key in the inventory. */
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
