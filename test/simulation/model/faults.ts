import { byHand } from './by-hand.ts'
import { remove } from './files.ts'
import { linkFaults } from './links.ts'
import { locks } from './locks.ts'
import { settle, startUnit, unwatched, type Scene } from './service.ts'
import type { Machine } from './world.ts'

/** What can happen to the host of a member. */
export const faults = {
  ...byHand,
  ...linkFaults,
  stop,
  /** The member is stopped, and its data is deleted. */
  wipe(machine: Machine): void {
    stop(machine)
    remove(machine, ...[...machine.files.keys()].filter((path) => path.endsWith('/member')))
    machine.isWiped ||= machine.data !== undefined
    machine.data = undefined
  },
  /** The host never answers again. */
  kill(machine: Machine): void {
    erase(machine)
    machine.isDead = true
  },
  /** The host gets a new system, so it also loses etcd's programs, its settings and our records. */
  reinstall(machine: Machine): void {
    machine.isWiped ||= machine.data !== undefined
    machine.hasAccounts = false
    erase(machine)
  },
  /** The host does not answer, but keeps its disk. */
  unplug(machine: Machine): void {
    stop(machine)
    Object.assign(machine, { isDead: true, redirects: [] })
  },
  /** The host boots, also after `unplug`, and systemd starts the enabled units. */
  boot(machine: Machine, scene: Scene): void {
    stop(machine)
    Object.assign(machine, { isDead: false, redirects: [] })
    for (const unit of machine.enabledUnits) startUnit(scene, machine, unit)
  },
  /** The host loses the password of root, so that the controller must lend it. */
  forget(machine: Machine): void {
    remove(machine, '/etc/etcd-login')
  },
  /** The member keeps running with data that differs from that of the others. */
  damage({ data }: Machine): void {
    if (data !== undefined) data.hash++
  },
}

export type Fault = keyof typeof faults

export function strike(world: Scene['world'], fault: Fault, machine: Machine, other?: Machine): void {
  const hasReturned = fault === 'boot' && machine.isDead && world.user.removedNodes.includes(machine.node ?? '')
  // The operation cannot end as planned if a host is back that it was to give up.
  world.user.hasGivenUp ||= hasReturned
  faults[fault](machine, unwatched(world), other)
  if (machine.isDead) locks.get(machine)?.lose()
  settle(unwatched(world))
}

function erase(machine: Machine): void {
  stop(machine)
  Object.assign(machine, { files: new Map(), data: undefined, renamed: {}, enabledUnits: [], redirects: [] })
}

function stop(machine: Machine): void {
  machine.process = undefined
  machine.crash = undefined
}
