import { readFileSync } from 'node:fs'
import { dirname, relative, sep } from 'node:path'

import { importsOf } from '../../inventory/load-module.ts'
import type { Cluster } from '../../inventory/model.ts'
import { digestOf } from './files.ts'

/** An inventory as the user has written it. */
export interface WrittenInventory {
  /** The path of the inventory among `sources`. */
  main: string
  /** The inventory and the files that it imports, in base64, by their paths from the directory that has them all. */
  sources: Readonly<Record<string, string>>
  /** The export of the inventory. It can differ although the files do not, as they may read the environment. */
  value: Record<string, unknown>
}

export interface AppliedInventory extends WrittenInventory {
  by: string
  at: string
}

export function writtenInventory({ file, state }: Pick<Cluster, 'file' | 'state'>): WrittenInventory {
  const paths = [file, ...importsOf(file)]
  let root = dirname(file)
  while (paths.some((path) => relative(root, path).startsWith(`..${sep}`))) root = dirname(root)
  const nameOf = (path: string): string => relative(root, path).replaceAll(sep, '/')
  return {
    main: nameOf(file),
    sources: Object.fromEntries(paths.map((path) => [nameOf(path), readFileSync(path, 'base64')])),
    value: JSON.parse(JSON.stringify(state?.declared ?? {})) as WrittenInventory['value'],
  }
}

/** The values that describe the cluster. Each administrator may have another login, other local paths and other sources of secrets. */
export function meaningText({ value }: Pick<WrittenInventory, 'value'>): string {
  const { ssh: _, binaries: __, state: ___, ...rest } = value
  const { pki: ____, ...tls } = (rest['tls'] ?? {}) as Record<string, unknown>
  const nodes = Object.entries((rest['nodes'] ?? {}) as Record<string, object>)
  const withoutLogins = Object.fromEntries(nodes.map(([name, node]) => [name, { ...node, ssh: undefined }]))
  return `${JSON.stringify({ ...rest, tls, nodes: withoutLogins }, comparable, 2)}\n`
}

export function meaningOf(inventory: WrittenInventory): string {
  return digestOf(Buffer.from(meaningText(inventory)))
}

/** Differs after any edit, also of a comment or of the login. */
export function spellingOf({ main, sources, value }: WrittenInventory): string {
  return digestOf(Buffer.from(JSON.stringify([main, Object.entries(sources).toSorted(byKey), value])))
}

function comparable(key: string, value: unknown): unknown {
  if (key === 'password' && value === 'prompt') return 'a secret'
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value
  const entries = Object.entries(value)
  const isSource =
    entries.length === 1 && entries.every(([from, at]) => /^(env|file)$/.test(from) && typeof at === 'string')
  return isSource ? 'a secret' : Object.fromEntries(entries.toSorted(byKey))
}

function byKey([one]: [string, unknown], [other]: [string, unknown]): number {
  return one < other ? -1 : 1
}
