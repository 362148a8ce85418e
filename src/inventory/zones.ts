import type { Node, NodeName } from './model.ts'

export type PlacedNode = Pick<Node, 'name' | 'zone'>

/** The names of the nodes in each zone, in the order of the inventory. Empty if it has no zones. */
export function zonesOf(nodes: readonly PlacedNode[]): Map<string, NodeName[]> {
  const zones = new Map<string, NodeName[]>()
  for (const { name, zone } of nodes) if (zone !== undefined) zones.getOrInsert(zone, []).push(name)
  return zones
}

/** Replaces each zone among these words of a command line by its nodes, and keeps all other words. */
export function expandZones(nodes: readonly PlacedNode[], words: Iterable<string>): string[] {
  const zones = zonesOf(nodes)
  const isNode = (word: string): boolean => nodes.some(({ name }) => name === word)
  return [...new Set([...words].flatMap((word) => (isNode(word) ? word : (zones.get(word) ?? word))))]
}
