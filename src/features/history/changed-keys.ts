import { isDeepStrictEqual } from 'node:util'

import { explain } from '#inventory/explain/cluster.ts'
import { pathText } from '#inventory/mistakes/describe.ts'
import type { Cluster } from '#inventory/model.ts'

/** The keys of the inventory whose effective values differ. It returns no values, as some hold secrets. */
export function changedKeys(before: Cluster, after: Cluster): string[] {
  // etcd's releases name some default settings differently, which is no edit.
  const [oldValues, newValues] = [valuesOf({ ...before, version: after.version }), valuesOf(after)]
  const paths = [...new Set([...oldValues.keys(), ...newValues.keys()])]
    .filter((path) => !isDeepStrictEqual(oldValues.get(path), newValues.get(path)))
    .map((path) => JSON.parse(path) as string[])
  const keptNodes = after.nodes
    .map(({ name }) => name)
    .filter((name) => before.nodes.some((node) => node.name === name))
  const differsOnAll = (setting: readonly string[]): boolean =>
    keptNodes.every((name) => paths.some((path) => isDeepStrictEqual(path, ['nodes', name, ...setting])))
  const keys = paths.map((path) => {
    const [section, name = '', ...ofNode] = path
    if (section !== 'nodes') return path
    if (!keptNodes.includes(name)) return [section, name]
    return ofNode[0] === 'settings' && differsOnAll(ofNode) ? ofNode : path
  })
  return [...new Set([...(before.version === after.version ? [] : ['version']), ...keys.map(pathText)])].toSorted()
}

/** By their paths, as JSON. Leaves out what differs between controllers: logins, binaries and sources of secrets. */
function valuesOf({ noBackup: _, ...cluster }: Cluster): Map<string, unknown> {
  const values = explain(cluster, {}, '')
  return new Map(
    values.flatMap(({ path, value }): [string, unknown][] => {
      if (path[0] === 'binaries' || (path[0] === 'nodes' && path[2] === 'ssh')) return []
      const isSecret = (path.at(-1) === 'password' && value !== 'none') || path[1] === 'secrets'
      return [[JSON.stringify(path), isSecret ? 'a secret' : value]]
    }),
  )
}
