import { cutDisk, remountDisk } from './disks.ts'
import { killHost, pauseHost } from './faults.ts'
import { disksOf } from './host-disks.ts'
import type { HostName } from './hosts.ts'
import { LabError } from './process.ts'

/** The disk for the directory of a controller that can lose its power. */
export const controllerDisk = 'controller'

/**
 * Stops these machines in the same moment, and loses all that they have not synced. The hosts stay off until they are booted. No process may
 * use the disk of the controller any more.
 */
export async function cutPower(machines: readonly (HostName | typeof controllerDisk)[]): Promise<void> {
  const hosts = machines.filter((name) => name !== controllerDisk)
  const without = hosts.find((name) => disksOf(name).length === 0)
  if (without !== undefined) throw new LabError(`${without} has no disks of its own: reset it with onDisks`)
  const disks = machines.flatMap((name) => (name === controllerDisk ? name : disksOf(name)))
  // Otherwise a process could see the errors of one disk, and react on the other.
  await Promise.all(hosts.map(pauseHost))
  await Promise.all(disks.map(cutDisk))
  await Promise.all(hosts.map(killHost))
  await Promise.all(disks.map(remountDisk))
}
