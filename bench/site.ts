import { randomUUID } from 'node:crypto'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'

import { stateFiles } from '../test/lab/lab.ts'
import type { Release } from './release.ts'
import type { Ways } from './ways.ts'

/** The cluster of one tool. */
export interface Site {
  /** The directory of the tool. Its inventory and certificates stay there between two pieces of work. */
  folder: string
  ways: Ways
  withSudo?: true | undefined
  release: Release
  /** The programs of the tools that are written in Python. */
  bin: string
  /** The program of the last release, if that is a peer. */
  released?: string | undefined
}

export const inventoryName = 'inventory.mjs'

/** Creates the directory with an inventory for etcd-deploy. */
export async function makeSite(site: Site, moreKeys: object = {}): Promise<Site> {
  const { folder, ways: hostAccess, release, withSudo } = site
  const login = withSudo ? { user: 'ops', sudo: { password: { file: stateFiles.opsPassword } } } : { user: 'root' }
  await mkdir(folder, { recursive: true })
  const inventory = {
    cluster: 'bench',
    version: release.version,
    nodes: Object.fromEntries(hostAccess.hosts.map(({ name, address, ssh }) => [name, { address, ssh }])),
    ssh: { ...login, key: stateFiles.key, knownHosts: hostAccess.knownHosts, agent: false, config: false },
    binaries: withSudo ? { folder: release.folder } : { file: release.tarball },
    ...moreKeys,
  }
  await writeFile(join(folder, inventoryName), `export default ${JSON.stringify(inventory)}\n`)
  return site
}

export async function addSharedState(site: Site): Promise<void> {
  const file = join(site.folder, 'passphrase')
  await writeFile(file, randomUUID(), { mode: 0o600 })
  await makeSite(site, { state: { passphrase: { file } } })
}
