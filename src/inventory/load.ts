import { lstat, stat } from 'node:fs/promises'
import { dirname, join, relative, resolve } from 'node:path'

import { cosmiconfig } from 'cosmiconfig'

import { exitCode, usageError, DeployError } from '#base/errors.ts'
import { manual } from '#base/manual.ts'
import { suggestAsIs, typedWithInventory } from '#base/suggest.ts'
import { loadJson } from './loading/json.ts'
import { importsOf, loadModule } from './loading/module.ts'
import type { Cluster } from './model.ts'
import { examineInventory, refusal } from './resolve.ts'
import { mayRepeatKeys } from './source/may-repeat-keys.ts'
import { overflowingShifts } from './source/overflowing-shifts.ts'
import { readSource } from './source/read.ts'

const modules = ['inventory', 'etcd-deploy.config'].flatMap((name) =>
  ['ts', 'mts', 'js', 'mjs'].map((ending) => `${name}.${ending}`),
)
/** inventory.json comes last, because it may only be data that an inventory module beside it imports. */
const names = [...modules, 'inventory.json']

/**
 * Reads and resolves the inventory at `path`, or else the nearest one in `cwd` or above. `connects` means that the
 * command logs in to hosts.
 */
export async function loadInventory(path: string | undefined, options: LoadOptions = {}): Promise<Cluster> {
  return (await openInventory(path, options)).cluster
}

/** Like `loadInventory`, but also returns the file's default export and its source text. */
export async function openInventory(
  path: string | undefined,
  { cwd = process.cwd(), connects = true }: LoadOptions = {},
): Promise<Loaded & { cluster: Cluster; source(): Promise<string> }> {
  const { file, inventory } = path === undefined ? await find(cwd) : await readInventory(resolve(cwd, path))
  const source = (): Promise<string> => readSource(file).catch(() => '')
  const examined = examineInventory(inventory, { file, connects })
  if (examined.kind === 'right') {
    examined.cluster.warnings.push(...(await sourceWarnings(file)))
    return { file, inventory, cluster: examined.cluster, source }
  }
  const { linesOf } = await import('./source/line-of.ts')
  throw refusal(file, examined.problems, linesOf(await source()))
}

/** Checks the inventory and the files that it imports. The parser is slow to load, so a scan comes first. */
async function sourceWarnings(inventory: string): Promise<string[]> {
  const warnings = [inventory, ...importsOf(inventory)].map(async (file) => {
    const source = await readSource(file).catch(() => '')
    const repeated = mayRepeatKeys(source) ? (await import('./source/repeated-keys.ts')).repeatedKeys(source) : []
    const place = file === inventory ? '' : `${relative(dirname(inventory), file)}: `
    return [...repeated, ...overflowingShifts(source)].map((warning) => place + warning)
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
  if (!/\.([mc]?[jt]s|json)$/.test(file)) {
    const isFolder = await stat(file).then(
      (observed) => observed.isDirectory(),
      () => false,
    )
    if (/\.([mc]?[jt]s|json)$/i.test(file) && !isFolder)
      throw usageError(`${file} has capitals in its extension`, 'rename it, so that the extension is in lower case')
    if (isFolder) throw usageError(`${file} is a directory: name the inventory in it`)
    throw usageError(
      `${file} is not an inventory: a TypeScript, JavaScript or JSON file (.ts, .mts, .js, .mjs, .json)`,
      `to take the nodes from an inventory of Ansible, copy ${manual('docs/examples/ansible/inventory.ts')}`,
    )
  }
  const result = await explorer()
    .load(file)
    .catch((error: unknown) => {
      if (error instanceof DeployError) throw error
      throw fileProblem(file, error)
    })
  return loaded(result)
}

async function find(cwd: string): Promise<Loaded> {
  for (const folder of upwards(resolve(cwd))) {
    const result = await explorer().search(folder).catch(asDeployError)
    if (result === null) await refuseUnreadable(folder)
    else if (!isOtherJson(result)) return loaded(result)
  }
  throw new DeployError({
    message: `no inventory in ${resolve(cwd)} or any directory above it`,
    tried: `looked for ${names.join(', ')}`,
    next: [`name it: ${typedWithInventory()}`, `or create one: ${suggestAsIs`init`}`],
    exitCode: exitCode.usage,
  })
}

/** Searches one directory. cosmiconfig's own search upwards would also accept other names and places. */
function explorer() {
  const loaders = Object.fromEntries(['.ts', '.mts', '.cts', '.js', '.mjs', '.cjs'].map((ending) => [ending, load]))
  return cosmiconfig('etcd-deploy', {
    searchPlaces: names,
    searchStrategy: 'none',
    loaders: { ...loaders, '.json': loadJson },
    ignoreEmptySearchPlaces: false,
    cache: false,
  })
}

/**
 * Replaces cosmiconfig's own loader, which runs a failed file again with `require` and then reports that error instead.
 * Its search would also skip an inventory that fails with ENOENT itself.
 */
function load(path: string): ReturnType<typeof loadModule> {
  return loadModule(path, 'inventory')
}

function loaded(result: Awaited<ReturnType<ReturnType<typeof explorer>['load']>>): Loaded {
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

/** cosmiconfig skips files that it cannot read, and a directory above may contain the inventory of another cluster. */
async function refuseUnreadable(folder: string): Promise<void> {
  for (const name of names) {
    const file = join(folder, name)
    const stats = await lstat(file).catch(() => undefined)
    if (stats !== undefined && !stats.isDirectory()) throw usageError(`${file} exists but cannot be read`)
  }
}

/** Other programs also call their files inventory.json. */
function isOtherJson(result: NonNullable<Awaited<ReturnType<ReturnType<typeof explorer>['load']>>>): boolean {
  const found = (result.config as { module?: { default?: unknown } }).module?.default
  const isOurs = typeof found === 'object' && found !== null && ('cluster' in found || 'nodes' in found)
  return result.filepath.endsWith('.json') && !isOurs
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

function asDeployError(error: unknown): never {
  if (error instanceof DeployError) throw error
  throw usageError(`looking for the inventory failed: ${error instanceof Error ? error.message : String(error)}`)
}
