import { usageError } from '#base/errors.ts'
import { nearest } from '#base/nearest.ts'
import type { Cluster, Node } from './model.ts'

/** Returns the node that the command line names. `option` and `next` complete the error message. */
export function nodeNamed(
  { nodes }: Pick<Cluster, 'nodes'>,
  name: string,
  { option, next = [] }: { option?: string; next?: readonly string[] } = {},
): Node {
  const found = nodes.find((node) => node.name === name)
  if (found !== undefined) return found
  const names = nodes.map((node) => node.name)
  // A user who types node9 does not mean node1.
  const similar = names.filter((each) => withoutNumber(each) !== withoutNumber(name))
  const close = nearest(name, similar)
  const problem = name === '' ? 'the name of a node is empty' : `the inventory has no node ${name}`
  throw usageError(`${option === undefined ? '' : `${option}: `}${problem}`, [
    close === undefined ? `nodes are ${names.join(', ')}` : `did you mean ${close}?`,
    ...next,
  ])
}

/** Parses `--on node1,node2`. */
export function narrowed(cluster: Cluster, on: string | undefined, option = '--on'): ReadonlySet<string> | undefined {
  if (on === undefined) return undefined
  return new Set(on.split(',').map((name) => nodeNamed(cluster, name.trim(), { option }).name))
}

function withoutNumber(name: string): string {
  return name.replace(/\d+$/, '')
}
