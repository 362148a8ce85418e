import { nearest } from '#base/nearest.ts'
import type { Inventory } from '../define.ts'
import type { InventoryProblem } from '../mistakes/describe.ts'
import type { Partly } from '../partly.ts'

/** Zones are set on all nodes or on none, and a word on the command line must not mean both a node and others. */
export function zoneProblems(
  { nodes = {} }: Partly<Inventory>,
  known: readonly InventoryProblem[],
): InventoryProblem[] {
  // A node with a known problem may have a zone that is only invalid.
  const entries = Object.entries(nodes)
    .filter(([name]) => !known.some(({ path }) => path[0] === 'nodes' && path[1] === name))
    .map(([name, node]) => ({ name, zone: node?.zone }))
  const placed = entries.find(({ zone }) => zone !== undefined)
  if (placed === undefined) return []
  return entries.flatMap(({ name, zone }): InventoryProblem[] => {
    const path = ['nodes', name, 'zone']
    if (zone === undefined)
      return [{ path, reason: `is missing, but ${placed.name} has one: set a zone on all nodes, or on none` }]
    return zone !== name && Object.hasOwn(nodes, zone)
      ? [{ path, reason: `${zone} is also the name of a node, so --on ${zone} could mean either` }]
      : []
  })
}

/** Only a warning, because `member remove` must be able to delete the last node of a lost zone. */
export function leaderZoneWarnings({ nodes = {}, leaderZone }: Partly<Inventory>): string[] {
  const zones = [...new Set(Object.values(nodes).flatMap((node) => node?.zone ?? []))]
  if (leaderZone === undefined || zones.includes(leaderZone)) return []
  const similar = nearest(leaderZone, zones)
  const hint = similar === undefined ? '' : `; did you mean ${similar}?`
  return [`leaderZone has no effect: no node has the zone ${leaderZone}${hint}`]
}
