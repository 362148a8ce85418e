import { stat } from 'node:fs/promises'
import { dirname, isAbsolute, relative, resolve } from 'node:path'

import { usageError } from '#base/errors.ts'
import type { Raw } from '#editing/answers.ts'
import { examineInventory } from '#inventory/resolve.ts'

/** Converts the value of `--binaries` to the key `binaries` of the inventory `file`. */
export async function binariesOf(text: string | undefined, file: string): Promise<unknown> {
  if (text === undefined) return undefined
  const binaries = await sourceIn(text, file)
  const examined = examineInventory({ ...standIn, binaries }, { file, connects: false })
  const problem = examined.kind === 'wrong' ? examined.problems[0] : undefined
  if (problem !== undefined) throw usageError(`--binaries: ${problem.reason}`, forms)
  return binaries
}

/** Adds `binaries` to the inventory. With `binaries.installed`, `paths.bin` becomes that same directory. */
export function withBinaries(raw: Raw, binaries: unknown): Raw {
  if (binaries === undefined) return raw
  const bin: unknown = Reflect.get(Object(binaries) as object, 'installed')
  return { ...raw, ...(bin !== undefined && { paths: { ...(raw['paths'] as Raw), bin } }), binaries }
}

/**
 * This inventory serves for checks before the cluster is known. Like the real inventory, it leaves the name `etcdctl`
 * to the host's own program.
 */
export const standIn = {
  cluster: 'found',
  version: '3.6.18',
  nodes: { node1: { address: '192.0.2.1' } },
  service: { name: 'etcd-found' },
}

/** Relative paths of an inventory start at its own directory, and those of the command line at the present one. */
export function besideInventory(path: string, file: string): string {
  return isAbsolute(path) || path.startsWith('~/') ? path : `./${relative(dirname(file), resolve(path))}`
}

const forms =
  "name a tarball or a directory on this machine, a mirror such as 'https://host/v{version}/{file}', installed:DIRECTORY on the hosts, official or source"

async function sourceIn(text: string, file: string): Promise<unknown> {
  if (text === 'official' || text === 'source') return text
  if (/^[a-z]+:\/\//i.test(text)) return { mirror: text }
  const installed = /^installed:(.*)$/s.exec(text)?.[1]
  if (installed !== undefined) return { installed }
  const found = await stat(text).catch(() => undefined)
  if (found === undefined) throw usageError(`--binaries: ${JSON.stringify(text)} does not exist`, forms)
  const path = besideInventory(text, file)
  return found.isDirectory() ? { folder: path } : { file: path }
}
