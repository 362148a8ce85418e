import { bootHost } from '../integration/support/boot-host.ts'
import { cutPort, healPorts, hostOutput, pauseHost, unpauseHost, type NodeName } from '../lab/lab.ts'
import { cutPower } from '../lab/power.ts'
import { fillDisk } from './full-disk.ts'

/** A fault that hits a host while the controller works on it. */
export interface Fault {
  strike(host: NodeName): Promise<Heal>
  /** The fault is undone after this time, or as soon as the run has ended. */
  healAfterMs: number
  /** The fault also separates or stops members, so failed writes and elections are not the fault of etcd-deploy. */
  hitsMembers: boolean
}

type Heal = () => Promise<void>

const untilItEnded = 20_000

const faults = {
  'ssh reset': {
    async strike(host) {
      // Both ends notice this. Otherwise the lock would be held for up to a minute, which test/integration/faults/network.test.ts covers.
      await hostOutput(host, "pkill -KILL -f '^sshd: deploy'")
      return async () => {}
    },
    healAfterMs: 0,
    hitsMembers: false,
  },
  frozen: {
    async strike(host) {
      await pauseHost(host)
      return () => unpauseHost(host)
    },
    healAfterMs: 10_000,
    hitsMembers: true,
  },
  'power cut': {
    async strike(host) {
      await cutPower([host])
      return () => bootHost(host)
    },
    healAfterMs: 1000,
    hitsMembers: true,
  },
  'peers cut off': {
    async strike(host) {
      await cutPort(host, 2380)
      return () => healPorts(host)
    },
    healAfterMs: 10_000,
    hitsMembers: true,
  },
  'disk full': { strike: fillDisk, healAfterMs: untilItEnded, hitsMembers: false },
  'no sudo': {
    async strike(host) {
      await hostOutput(host, 'mv /etc/sudoers.d/deploy /root/sudoers')
      return async () => void (await hostOutput(host, 'mv /root/sudoers /etc/sudoers.d/deploy'))
    },
    healAfterMs: untilItEnded,
    hitsMembers: false,
  },
} as const satisfies Record<string, Fault>

/**
 * `none` runs the operation without a fault. `kill` and `Ctrl-C` send SIGKILL and SIGINT to the controller.
 * A blackout cuts the power of all hosts and of the controller.
 */
export type FaultName = 'none' | (typeof others)[number] | keyof typeof faults
const others = ['kill', 'Ctrl-C', 'blackout', 'blackout when done'] as const
export const faultNames: readonly FaultName[] = [...others, ...(Object.keys(faults) as (keyof typeof faults)[])]

/** These faults need hosts and a controller on loop devices. */
export function cutsPower(name: FaultName): boolean {
  return name === 'power cut' || name === 'blackout' || name === 'blackout when done'
}

/** Returns undefined for faults that hit the controller. */
export function faultOf(name: FaultName): Fault | undefined {
  return name in faults ? faults[name as keyof typeof faults] : undefined
}
