import { quorumOf } from '#etcd/quorum.ts'
import { hasSoundQuorum, machineRunning, voters } from './model/etcd.ts'
import { holdPath } from './model/service.ts'
import type { World } from './model/world.ts'

/** The nodes whose hosts have the drop-in of a hold, also if they are switched off. */
function heldNodes({ machines }: World): string[] {
  return machines.flatMap(({ node, files }) => (node !== undefined && files.has(holdPath('etcd')) ? node : []))
}

/** The nodes that any controller must know to be held: by their own hosts, or else by the copies on most others. */
export function knownHeldNodes(world: World): string[] {
  const living = world.machines.filter(({ isDead, node }) => !isDead && node !== undefined)
  const own = heldNodes({ ...world, machines: living })
  const copies = living
    .filter(({ data, node = '' }) => data !== undefined && !own.includes(node))
    .map(({ files }) => files.get('/var/lib/etcd-deploy/etcd/holds.json')?.text ?? '')
  const silent = world.machines.flatMap(({ node }) => (living.some((each) => each.node === node) ? [] : (node ?? [])))
  return [
    ...own,
    ...silent.filter((node) => 2 * copies.filter((text) => text.includes(`"${node}"`)).length > copies.length),
  ]
}

/** Whether the quorum rests on a held member that an interrupted `stop` has left running. Its hold must end before a repair. */
export function needsHeldMember(world: World): boolean {
  const held = voters(world).filter((each) => heldNodes(world).includes(each.name) && machineRunning(world, each))
  return held.length > 0 && !hasSoundQuorum(world, held)
}

/** Whether so many members are held that no other one can restart. */
export function holdsForbidRestart(world: World): boolean {
  const all = voters(world)
  const held = all.filter(({ name }) => heldNodes(world).includes(name))
  return held.length > 0 && all.length - held.length <= quorumOf(all.length)
}

/** Only a command that names the member may end its hold, or one that ends the cluster. */
export function hasEndedOtherHold(start: World, now: World, command: string): boolean {
  const named = /^(?:start --on|member re\w+) (.+)/.exec(command)?.[1] ?? ''
  const hasEnded = (node: string): boolean => !heldNodes(now).includes(node)
  return heldNodes(start).some((node) => hasEnded(node) && !named.includes(node))
}
