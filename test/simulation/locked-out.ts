import { serves } from './model/etcd.ts'
import { textOf } from './model/files.ts'
import type { Machine, World } from './model/world.ts'
import { logIn } from './scripts/log-in.ts'

/**
 * Returns the nodes on whose hosts `sudo etcdctl` cannot log in. Commands do not notice that, as the controller lends
 * them the password.
 */
export function lockedOutNodes(world: World): string[] {
  return world.machines.flatMap((machine) =>
    serves(world, machine) && isLockedOut(world, machine) ? (machine.node ?? []) : [],
  )
}

function isLockedOut(world: World, machine: Machine): boolean {
  const wrapper = textOf(machine, '/usr/local/bin/etcdctl')
  if (wrapper === '') return false
  const certificate = /^endpoints=https:/m.test(wrapper) ? '/etc/etcd-admin/admin.crt' : undefined
  const { wantsUser, error } = logIn(
    { world, machine, loan: { files: new Map(), folder: undefined } },
    'etcd',
    certificate,
  )
  return wantsUser && (error !== undefined || !wrapper.includes('etcdctl-as-root'))
}
