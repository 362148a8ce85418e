import { hasLeader, storedList } from './etcd.ts'
import { bytesInUse, withKey } from './store.ts'
import type { Machine, World } from './world.ts'

/**
 * Gives the cluster's store and member list to each member that has a leader. A client writes one key as soon as a restored cluster
 * serves, which a resumed restore must not lose.
 */
export function replicate(world: World): void {
  const { etcd } = world
  const led = world.machines.filter((machine) => hasLeader(world, machine))
  const key = `written-to-cluster-${etcd.generation}`
  if (led.length > 0 && etcd.generation > 1 && etcd.store.alarms.length === 0 && !etcd.store.keys.includes(key))
    etcd.store = withKey(etcd.store, key)
  for (const machine of led) grow(world, machine)
  const list = storedList(etcd)
  for (const { data } of led) Object.assign(data ?? {}, { store: etcd.store, list })
}

export function quotaOn({ process }: Machine): number {
  const quota = Number(process?.environment['ETCD_QUOTA_BACKEND_BYTES'] ?? 0)
  return quota < 0 ? Infinity : quota || 2 * 2 ** 30
}

/** A file never shrinks by itself. Clients keep trying to write, so a full member raises the alarm at once. */
function grow({ etcd }: World, machine: Machine): void {
  const { data } = machine
  if (data === undefined) return
  data.fileBytes = Math.max(data.fileBytes, bytesInUse(etcd.store))
  if (data.fileBytes >= quotaOn(machine) && etcd.store.alarms.length === 0)
    etcd.store = { ...etcd.store, alarms: [data.memberId] }
}
