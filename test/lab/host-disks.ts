import { writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { createDisk, existingDisks, filesOf, syncDisk } from './disks.ts'
import { folders } from './folders.ts'
import type { HostName } from './hosts.ts'
import { mustRun } from './process.ts'

/** The directories in which etcd-deploy and the tools before it write, apart from etcd's data. */
const systemFolders = ['etc', 'opt', 'usr/local', 'var']

/** The disks of a host that can lose its power. Other hosts have none. */
export function disksOf(name: HostName): string[] {
  return existingDisks().filter((disk) => disk.startsWith(`${name}-`))
}

/** Creates the disks of these hosts from their image, and returns the compose file that mounts them. */
export async function createHostDisks(names: readonly HostName[], image: string): Promise<string> {
  const archive = join(folders.state, 'system.tar')
  const pack = `docker run --rm --network none "$1" tar -C / -cf - ${systemFolders.join(' ')} >"$2"`
  await mustRun('sh', ['-c', pack, 'sh', image, archive])
  const services = await Promise.all(names.map(async (name) => [name, { volumes: await volumesOf(name, archive) }]))
  const file = join(folders.state, 'disks.json')
  writeFileSync(file, JSON.stringify({ services: Object.fromEntries(services) }))
  return file
}

/** The data has a disk of its own, as in production. On a shared one, etcd's syncs would save other files too. */
async function volumesOf(name: HostName, archive: string): Promise<string[]> {
  const system = `${name}-system`
  const data = `${name}-data`
  await Promise.all([system, data].map(createDisk))
  await mustRun('tar', ['-C', filesOf(system), '--numeric-owner', '-xpf', archive])
  await syncDisk(system)
  return [...systemFolders.map((folder) => `${filesOf(system)}/${folder}:/${folder}`), `${filesOf(data)}:/var/lib/etcd`]
}
