import { lstat, realpath, stat } from 'node:fs/promises'
import { basename, dirname, join, resolve } from 'node:path'
import { isDeepStrictEqual } from 'node:util'

import { createFile } from '#base/durable-files.ts'
import { DeployError, usageError } from '#base/errors.ts'
import type { Cluster } from '#inventory/model.ts'
import { tryInventory } from '#inventory/trial.ts'

/**
 * Refuses a name that is no inventory, and never overwrites a file. Returns the path without links, such as /tmp on
 * macOS: the relative paths in an inventory start at its real directory.
 */
export async function newInventoryPath(path = 'inventory.ts'): Promise<string> {
  const file = resolve(path)
  if (!/\.m?[jt]s$/.test(file))
    throw usageError(`${file} has no valid name for an inventory`, 'call it inventory.ts, or another name with .ts')
  if ((await lstat(file).catch(() => undefined)) !== undefined)
    throw usageError(`${file} already exists and was not overwritten`, 'choose another file, or edit this one')
  const folder = await stat(dirname(file)).catch(() => undefined)
  if (folder?.isDirectory() !== true)
    throw usageError(`the directory ${dirname(file)} does not exist`, 'create it first')
  return join(await realpath(dirname(file)), basename(file))
}

/** Reads the text back from a temporary file first, and writes it only if it describes this cluster. */
export async function createInventory(file: string, text: string, cluster: Cluster): Promise<void> {
  const read = await tryInventory(file, text)
  if ('why' in read || !isDeepStrictEqual(read.cluster, cluster))
    throw new DeployError({
      message: 'nothing was written, because the generated inventory describes another cluster; this is a bug',
      tried: text,
      answered: 'why' in read ? read.why : JSON.stringify(read.cluster),
    })
  createFile({ path: file, content: text, publicMode: 0o666 })
}
