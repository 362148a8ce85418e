import { lstat, stat } from 'node:fs/promises'
import { dirname, join, relative, resolve } from 'node:path'

import { cosmiconfig, type CosmiconfigResult, type PublicExplorer } from 'cosmiconfig'

import { exitCode, usageError, DeployError } from '#base/errors.ts'
import { manual } from '#base/manual.ts'
import { suggestAsIs, typedWithInventory } from '#base/suggest.ts'
import { isJsonFile, loadJson } from './loading/json.ts'
import { importsOf, loadModule } from './loading/module.ts'
import type { Cluster } from './model.ts'
import { examineInventory, inventoryRefusal } from './resolve.ts'
import { mayRepeatKeys } from './source/may-repeat-keys.ts'
import { overflowingShifts } from './source/overflowing-shifts.ts'
import { readSource } from './source/read.ts'

const moduleFileNames = ['inventory', 'etcd-deploy.config'].flatMap((name) =>
  ['ts', 'mts', 'js', 'mjs'].map((ending) => `${name}.${ending}`),
)
/** inventory.json comes last, because it may only be data that an inventory module beside it imports. */
const fileNames = [...moduleFileNames, 'inventory.json']

/**
 * Reads the inventory, the user's file that describes a cluster, checks it, and fills in the defaults. Without `path`,
 * takes the nearest one in `cwd` or above. `connects` means that the command logs in to hosts.
 */
export async function loadInventory(path: string | undefined, options: LoadOptions = {}): Promise<Cluster> {
  return (await openInventory(path, options)).cluster
}

/** Like `loadInventory`, but also returns the file's default export and its source text. */
export async function openInventory(
  path: string | undefined,
  { cwd = process.cwd(), connects = true }: LoadOptions = {},
): Promise<Loaded & { cluster: Cluster; source(): Promise<string> }> {
  const { file, inventory } = path === undefined ? await findInventory(cwd) : await readInventory(resolve(cwd, path))
  const source = (): Promise<string> => readSource(file).catch(() => '')
  const examined = examineInventory(inventory, { file, connects })
  if (examined.kind === 'right') {
    examined.cluster.warnings.push(...(await sourceWarnings(file)))
    return { file, inventory, cluster: examined.cluster, source }
  }
  const { linesOf } = await import('./source/line-of.ts')
  throw inventoryRefusal(file, examined.problems, linesOf(await source()))
}

/**
 * Warns of repeated keys and overflowing bit shifts in the source of the inventory and its imports. The parser is slow
 * to load, so it is used only if a quick scan suspects repeated keys.
 */
async function sourceWarnings(inventory: string): Promise<string[]> {
  const warnings = [inventory, ...importsOf(inventory)].map(async (file) => {
    const source = await readSource(file).catch(() => '')
    const repeated = mayRepeatKeys(source) ? (await import('./source/repeated-keys.ts')).repeatedKeys(source) : []
    const prefix = file === inventory ? '' : `${relative(dirname(inventory), file)}: `
    return [...repeated, ...overflowingShifts(source)].map((warning) => prefix + warning)
  })
  return (await Promise.all(warnings)).flat()
}

interface LoadOptions {
  cwd?: string
  connects?: boolean
}

interface Loaded {
  /** Absolute path, with symbolic links resolved. */
  file: string
  /** The file's default export, before checks and defaults. Node runs a file once, so every read gets this value. */
  inventory: unknown
}

/** Reads the default export of an inventory file, without checks. */
export async function readInventory(path: string): Promise<Loaded> {
  const file = resolve(path)
  if (!isJsonFile(file) && !/\.[mc]?[jt]s$/.test(file)) throw await notAnInventory(file)
  try {
    return inventoryIn(await newExplorer().load(file))
  } catch (error) {
    throw error instanceof DeployError ? error : fileProblem(file, error)
  }
}

async function findInventory(cwd: string): Promise<Loaded> {
  try {
    const explorer = newExplorer()
    // Walk upwards here: cosmiconfig would skip an unreadable inventory, and also search ~/.config/etcd-deploy.
    for (const folder of upwards(resolve(cwd))) {
      const result = await explorer.search(folder)
      if (result === null) await refuseUnreadable(folder)
      else if (!isOtherJson(inventoryIn(result))) return inventoryIn(result)
    }
  } catch (error) {
    if (error instanceof DeployError) throw error
    throw usageError(`looking for the inventory failed: ${error instanceof Error ? error.message : String(error)}`)
  }
  throw new DeployError({
    message: `no inventory in ${resolve(cwd)} or any directory above it`,
    tried: `looked for ${fileNames.join(', ')}`,
    next: [`name it: ${typedWithInventory()}`, `or create one: ${suggestAsIs`init`}`],
    exitCode: exitCode.usage,
  })
}

function newExplorer(): PublicExplorer {
  // cosmiconfig's own loaders run a failed module twice, name no line, and accept undecodable text.
  const endings = ['.ts', '.mts', '.cts', '.js', '.mjs', '.cjs', '.json', 'default']
  const loaders = Object.fromEntries(endings.map((ending) => [ending, load]))
  return cosmiconfig('etcd-deploy', { searchPlaces: fileNames, loaders, ignoreEmptySearchPlaces: false })
}

function load(path: string): ReturnType<typeof loadModule> {
  return isJsonFile(path) ? loadJson(path) : loadModule(path, 'inventory')
}

function inventoryIn(result: CosmiconfigResult): Loaded {
  const { module, file } = (result?.config ?? {}) as { module?: Record<string, unknown>; file?: string }
  if (module === undefined || file === undefined) throw usageError(`${result?.filepath ?? 'the inventory'} is empty`)
  if (!('default' in module)) {
    const named = Object.keys(module).filter((name) => name !== 'module.exports')
    const next = `export default defineInventory({ … })${named.length > 0 ? ` (it exports ${named.join(', ')})` : ''}`
    throw usageError(`${file} has no default export`, next)
  }
  if (typeof module['default'] === 'function')
    throw usageError(`${file} exports a function: an inventory is a record, defineInventory({ … })`)
  return { file, inventory: module['default'] }
}

/**
 * Throws if the directory has an inventory that cannot be read. cosmiconfig would skip that file, and the search could
 * then find the inventory of another cluster in a parent directory.
 */
async function refuseUnreadable(folder: string): Promise<void> {
  for (const name of fileNames) {
    const file = join(folder, name)
    const stats = await lstat(file).catch(() => undefined)
    if (stats !== undefined && !stats.isDirectory()) throw usageError(`${file} exists but cannot be read`)
  }
}

/** Other programs also call their files inventory.json. */
function isOtherJson({ file, inventory }: Loaded): boolean {
  const hasOurKeys =
    typeof inventory === 'object' && inventory !== null && ('cluster' in inventory || 'nodes' in inventory)
  return isJsonFile(file) && !hasOurKeys
}

function* upwards(folder: string): Generator<string> {
  yield folder
  if (dirname(folder) !== folder) yield* upwards(dirname(folder))
}

function fileProblem(file: string, error: unknown): DeployError {
  const code = error instanceof Error && 'code' in error ? error.code : undefined
  if (code === 'ENOENT')
    return usageError(`there is no file ${file}`, `correct the path, or create an inventory: ${suggestAsIs`init`}`)
  return usageError(`${file} cannot be read (${error instanceof Error ? error.message : String(error)})`)
}

async function notAnInventory(file: string): Promise<DeployError> {
  const stats = await stat(file).catch(() => undefined)
  if (stats?.isDirectory() === true) return usageError(`${file} is a directory: name the inventory in it`)
  // Node runs a file only if its extension is in lower case.
  if (/\.[mc]?[jt]s$/i.test(file))
    return usageError(`${file} has capitals in its extension`, 'rename it, so that the extension is in lower case')
  return usageError(
    `${file} is not an inventory: a TypeScript, JavaScript or JSON file (.ts, .mts, .js, .mjs, .json)`,
    `to take the nodes from an inventory of Ansible, copy ${manual('docs/examples/ansible/inventory.ts')}`,
  )
}
