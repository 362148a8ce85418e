import { stat } from 'node:fs/promises'
import { dirname, isAbsolute, relative, resolve } from 'node:path'

import { usageError } from '#base/errors.ts'
import { recommendedRelease } from '#etcd/releases/named-releases.ts'
import { examineInventory } from '#inventory/resolve.ts'
import type { Raw } from './answers.ts'

/** Converts the value of `--binaries` to the key `binaries` of the inventory `file`. */
export async function readBinariesOption(text: string | undefined, file: string): Promise<unknown> {
  if (text === undefined) return undefined
  const binaries = await sourceIn(text, file)
  const examined = examineInventory({ ...standIn, binaries }, { file, connects: false })
  const problem = examined.kind === 'wrong' ? examined.problems[0] : undefined
  if (problem !== undefined) throw usageError(`--binaries: ${problem.reason}`, syntaxHint)
  return binaries
}

/** Adds `binaries` to the inventory. With `binaries.installed`, `paths.bin` becomes that same directory. */
export function withBinaries(raw: Raw, binaries: unknown): Raw {
  if (binaries === undefined) return raw
  const bin: unknown = Reflect.get(Object(binaries) as object, 'installed')
  return { ...raw, ...(bin !== undefined && { paths: { ...(raw['paths'] as Raw), bin } }), binaries }
}

/**
 * A minimal valid inventory, to which a single key is added to validate it before the real inventory exists. Like the
 * real one, it does not use the default service name: with that name, etcd-deploy installs a wrapper called `etcdctl`,
 * which restricts the directories that the binaries may be in.
 */
export const standIn = {
  cluster: 'found',
  version: recommendedRelease,
  nodes: { node1: { address: '192.0.2.1' } },
  service: { name: 'etcd-found' },
}

/**
 * Converts a path from the command line, which is relative to the working directory, to one that is relative to the
 * inventory `file`.
 */
export function besideInventory(path: string, file: string): string {
  return isAbsolute(path) || path.startsWith('~/') ? path : `./${relative(dirname(file), resolve(path))}`
}

const syntaxHint =
  "name a tarball or a directory on this machine, a mirror such as 'https://host/v{version}/{file}', installed:DIRECTORY on the hosts, official or source"

async function sourceIn(text: string, file: string): Promise<unknown> {
  if (text === 'official' || text === 'source') return text
  if (/^[a-z]+:\/\//i.test(text)) return { mirror: text }
  const installed = /^installed:(.*)$/s.exec(text)?.[1]
  if (installed !== undefined) return { installed }
  const stats = await stat(text).catch(() => undefined)
  if (stats === undefined) throw usageError(`--binaries: ${JSON.stringify(text)} does not exist`, syntaxHint)
  const path = besideInventory(text, file)
  return stats.isDirectory() ? { folder: path } : { file: path }
}
