import { hasEndedOtherHold } from './holds.ts'
import { hasSoundQuorum, machineRunning } from './model/etcd.ts'
import type { World } from './model/world.ts'
import type { Setting } from './scenarios.ts'
import { endsCluster, lostNodes } from './user.ts'

/**
 * Returns a function that watches one command, and names the harm if the cluster must not be in a state. The model
 * reports further harms itself, such as the start of a member without its data.
 */
export function harmsOf(
  { scenario, before }: Setting,
  start: World,
  command: string,
): (world: World) => string | undefined {
  const [, replaced = ''] = /^member replace (\S+)/.exec(command) ?? []
  const isMeant = (id: string): boolean =>
    [...scenario.commands, ...(scenario.attempts ?? [])].includes(command) &&
    before.etcd.members.some((member) => member.id === id)
  const working = start.etcd.members.find(
    (member) =>
      member.name === replaced &&
      !isMeant(member.id) &&
      machineRunning(start, member) &&
      !lostNodes(start).includes(replaced),
  )
  const mayStop = command.includes('--allow-downtime') || endsCluster(start, command)
  const mustBeClosed = before.etcd.store.auth.isOn && command !== 'auth disable'
  let hadQuorum = start.etcd.leader !== undefined
  let hadSoundQuorum = hasSoundQuorum(start)
  return (world) => {
    const hasQuorum = world.etcd.leader !== undefined
    if (hadQuorum && !hasQuorum && !mayStop) return 'loses the quorum'
    hadQuorum = hasQuorum
    if (world.machines.some(({ blocked }) => blocked.length > 0)) {
      const isSound = hasSoundQuorum(world)
      if (hadSoundQuorum && !isSound && !mayStop) return 'leaves the quorum to a link that works in one direction'
      hadSoundQuorum = isSound
    }
    if (hasQuorum && mustBeClosed && !world.etcd.store.auth.isOn) return 'serves clients without authentication'
    if (working && !world.etcd.members.some(({ id }) => id === working.id)) return 'removes a member that works'
    if (hasEndedOtherHold(start, world, command) && !endsCluster(start, command)) return 'ends a hold'
    const behind = world.machines.map((machine) => (machine.process && scenario.pausesBehind?.(machine, before)) ?? 0)
    if (Math.max(...behind) > world.user.pausesPassed) return 'passes a pause by itself'
  }
}
