import type { Scene } from './service.ts'
import { inventoryNodes, machineOf, type Machine, type World } from './world.ts'

/** What the network does to the link between two hosts. The controller still reaches both. */
export const linkFaults = {
  /** Neither host can connect to the other. */
  cut(one: Machine, _: Scene, other?: Machine): void {
    drop(one, other)
    drop(other, one)
  },
  /** The first host cannot connect to the second, whose own connections still work. */
  block: (from: Machine, _: Scene, to?: Machine): void => drop(from, to),
  /** All links of this host work again. */
  mend(machine: Machine, { world }: Scene): void {
    machine.blocked = []
    for (const other of world.machines)
      other.blocked = other.blocked.filter((each) => !machine.addresses.includes(each))
  },
}

export function isBlocked(from: Machine, to: Machine): boolean {
  return from.blocked.includes(to.addresses[0] ?? '')
}

/** Returns the host of a node that cannot connect to that of another, if there is one. */
export function blockedMachine(world: World): Machine | undefined {
  if (world.machines.every(({ blocked }) => blocked.length === 0)) return undefined
  const used = inventoryNodes(world).flatMap((node) => machineOf(world, node) ?? [])
  return used.find((from) => used.some((to) => isBlocked(from, to)))
}

function drop(from: Machine | undefined, to: Machine | undefined): void {
  if (from === undefined || to === undefined) throw new Error('a link needs two nodes')
  from.blocked = [...new Set([...from.blocked, to.addresses[0] ?? ''])].toSorted()
}
