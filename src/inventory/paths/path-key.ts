import { pathText } from '../mistakes/describe.ts'
import type { Cluster, NodeName, Paths } from '../model.ts'

/** Returns the key of the inventory that sets this directory of a node: `paths.data` or `nodes.node1.paths.data`. */
export function pathKey({ nodes }: Cluster, name: NodeName, key: keyof Paths): string {
  const nodePaths = nodes.find((node) => node.name === name)?.paths ?? {}
  return key in nodePaths ? ownPathKey(name, key) : `paths.${key}`
}

export function ownPathKey(name: NodeName, key: keyof Paths): string {
  return pathText(['nodes', name, 'paths', key])
}
