import { usageError } from '#base/errors.ts'
import { nearest } from '#base/nearest.ts'
import type { Cluster, Node } from './model.ts'
import { expandZones, zonesOf } from './zones.ts'

/** Returns the node that the command line names. `option` and `next` complete the error message. */
export function nodeNamed(
  { nodes }: Pick<Cluster, 'nodes'>,
  name: string,
  { option, next = [] }: { option?: string; next?: readonly string[] } = {},
): Node {
  const named = nodes.find((node) => node.name === name)
  if (named !== undefined) return named
  const names = nodes.map((node) => node.name)
  // A user who types node9 does not mean node1.
  const similar = names.filter((each) => withoutNumber(each) !== withoutNumber(name))
  const suggestion = nearest(name, similar)
  const problem = name === '' ? 'the name of a node is empty' : `the inventory has no node ${name}`
  throw usageError(`${option === undefined ? '' : `${option}: `}${problem}`, [
    suggestion === undefined ? `nodes are ${names.join(', ')}` : `did you mean ${suggestion}?`,
    ...next,
  ])
}

/** Parses `--on node1,node2`. A zone stands for its nodes. */
export function narrowed(
  cluster: Cluster,
  commaList: string | undefined,
  option = '--on',
): ReadonlySet<string> | undefined {
  if (commaList === undefined) return undefined
  const zones = [...zonesOf(cluster.nodes).keys()]
  const next = zones.length === 0 ? [] : [`zones are ${zones.join(', ')}`]
  const words = commaList.split(',').map((word) => word.trim())
  return new Set(expandZones(cluster.nodes, words).map((name) => nodeNamed(cluster, name, { option, next }).name))
}

function withoutNumber(name: string): string {
  return name.replace(/\d+$/, '')
}
