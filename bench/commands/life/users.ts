import { randomUUID } from 'node:crypto'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'

import { goClient } from '../go-client.ts'
import type { Stopwatch } from '../stopwatch.ts'

/** Each user has a role of its own, and nine in ten have a password. */
export async function addUsers(watch: Stopwatch): Promise<void> {
  const { size, folder } = watch.trial
  await watch.edit({ auth: {} })
  await watch.changes('auth enable', { args: ['--yes'], byTools: { start: size.members } })
  await watch.tool('addUsers', await goClient(watch, { bulk: 'add-users', count: size.users }))
  await watch.tool('deleteUsers', await goClient(watch, { bulk: 'delete-users', count: size.users }))

  const names = Array.from({ length: size.users }, (_, index) => `tenant-${index}`)
  await mkdir(join(folder, 'passwords'))
  for (const name of names) await writeFile(join(folder, 'passwords', name), randomUUID(), { mode: 0o600 })
  const passwordOf = (name: string, index: number) => index % 10 !== 0 && { password: { file: `passwords/${name}` } }
  await watch.edit({
    auth: {
      roles: Object.fromEntries(names.map((name) => [name, { readWrite: [`/tenants/${name}/`] }])),
      users: Object.fromEntries(names.map((name, index) => [name, { roles: [name], ...passwordOf(name, index) }])),
    },
  })
  await watch.changes('up', { about: 'add the users', args: ['--yes'], byTools: { addUsers: 1 } })
  await watch.reads('auth list')
}

export async function deleteUsers(watch: Stopwatch): Promise<void> {
  await watch.edit({ auth: {} })
  await watch.changes('up', { about: 'delete the users', args: ['--yes'], byTools: { deleteUsers: 1 } })
  await watch.changes('auth disable', { args: ['--yes'] })
}
