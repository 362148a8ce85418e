import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { folders } from './folders.ts'
import { ubuntuUserland } from './systems/ubuntu-userland.ts'

/** The systems that the hosts can run. systemd 256 boots with cgroup v1 only if it is forced to, and 258 not at all. */
export const suites = {
  // debian:11 has updates from a security archive that has ended, so apt cannot add systemd to it.
  bullseye: { archive: 'http://archive.debian.org/debian', cgroupV1: 'works' },
  bookworm: { image: 'debian:12', cgroupV1: 'works' },
  trixie: { image: 'debian:13', cgroupV1: 'forced' },
  uutils: { system: ubuntuUserland, cgroupV1: 'forced' },
  forky: { image: 'debian:forky', cgroupV1: 'fails' },
} as const
export type Suite = keyof typeof suites

export const defaultSuite = 'bookworm'

const record = join(folders.state, 'suite')

export function isSuite(name: string): name is Suite {
  return Object.hasOwn(suites, name)
}

/** The suite is recorded in a file, so that the hosts keep it when a test creates them again. */
export function currentSuite(): Suite {
  const name = existsSync(record) ? readFileSync(record, 'utf8') : ''
  return isSuite(name) ? name : defaultSuite
}

export function recordSuite(suite: Suite): void {
  if (suite === defaultSuite) rmSync(record, { force: true })
  else writeFileSync(record, suite)
}
