import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { folders } from './folders.ts'
import type { HostName } from './hosts.ts'

/** Returns the compose file that mounts one directory of this machine at `path` on all these hosts, like a NAS. */
export function createShare(names: readonly HostName[], path: string): string {
  const directory = join(folders.state, 'share')
  mkdirSync(directory, { recursive: true })
  const file = join(folders.state, 'share.json')
  const services = Object.fromEntries(names.map((name) => [name, { volumes: [`${directory}:${path}`] }]))
  writeFileSync(file, JSON.stringify({ services }))
  return file
}
