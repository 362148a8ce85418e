import { execFileSync } from 'node:child_process'
import { copyFileSync, existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import type { Inventory, NodeOptions } from '#inventory/define.ts'
import { runEtcdDeploy, type Run, type RunOptions } from '../../instruments/run-cli.ts'
import { labHost, stateFiles, type NodeName } from '../../lab/lab.ts'
import { prepareReleases } from '../../lab/releases/prepare.ts'
import { usualRelease } from '../../lab/releases/versions.ts'

/** The directory of a controller, with an inventory, `pki/` and run logs. */
export interface Site {
  folder: string
  file: string
  pki: string
  /** Makes the program write its run logs into this directory. */
  env: Record<string, string>
  /** Runs the program with `--json`. */
  run(command: string | string[], options?: Partial<RunOptions>): Promise<Run>
  /** Replaces these keys and writes the inventory. */
  edit(keys: Partial<Inventory>): void
  /** The present inventory, which `edit` changes. */
  inventory: Inventory
  remove(): void
}

export interface SiteOptions extends Partial<Omit<Inventory, 'nodes'>> {
  nodes: readonly NodeName[]
  user?: 'root' | 'deploy' | 'ops'
  /** The inventory and `pki/` are copied from this controller. */
  from?: Site
  /** The directory of the controller is created in this one. */
  parent?: string
}

export async function newSite({
  nodes,
  user = 'deploy',
  from,
  parent = tmpdir(),
  ...keys
}: SiteOptions): Promise<Site> {
  const folder = mkdtempSync(join(parent, 'etcd-deploy-test-'))
  if (from !== undefined) copyFolder(from.folder, folder)
  const file = join(folder, 'inventory.ts')
  const version = keys.version ?? usualRelease
  const site: Site = {
    folder,
    file,
    pki: join(folder, 'pki'),
    env: { XDG_STATE_HOME: join(folder, 'state') },
    inventory: {
      cluster: 'test',
      version,
      nodes: Object.fromEntries(nodes.map((name) => [name, { address: labHost(name).address } satisfies NodeOptions])),
      ssh: {
        user,
        key: stateFiles.key,
        knownHosts: stateFiles.knownHosts,
        agent: false,
        sudo: user === 'ops' ? { password: { file: stateFiles.opsPassword } } : user === 'deploy',
        timeouts: { start: '60s' },
      },
      ...keys,
      binaries: keys.binaries ?? { file: await fetchTarball(version) },
    },
    run: (command, options) => {
      const [name = '', ...args] = [command].flat()
      return runEtcdDeploy([...name.split(' '), '-i', file, '--json', ...args], {
        timeoutMs: 150_000,
        ...options,
        env: { ...site.env, ...options?.env },
      })
    },
    edit: (edited) => {
      site.inventory = { ...site.inventory, ...edited }
      writeFileSync(file, inventoryText(site.inventory))
    },
    remove: () => rmSync(folder, { recursive: true, force: true }),
  }
  site.edit({})
  return site
}

/** A job in CI: a new directory that has only the inventory and `pki/` of the previous one, which is removed. */
export async function nextJob(previous: Site): Promise<Site> {
  const site = await newSite({ ...previous.inventory, nodes: Object.keys(previous.inventory.nodes) as NodeName[] })
  copyFileSync(previous.file, site.file)
  if (existsSync(previous.pki)) execFileSync('cp', ['-a', previous.pki, site.pki])
  previous.remove()
  return site
}

/** Copies a directory with the modes of its files, which cpSync does not keep. */
export function copyFolder(from: string, to: string): void {
  execFileSync('cp', ['-a', `${from}/.`, to])
}

export async function fetchTarball(version: string): Promise<string> {
  const { ready, skipped } = await prepareReleases(undefined, [version])
  if (ready[0] !== undefined) return ready[0].tarball
  throw new Error(skipped[0]?.reason ?? `the lab has no etcd ${version}`)
}

function inventoryText(inventory: Inventory): string {
  return `import { defineInventory } from 'etcd-deploy'\n\nexport default defineInventory(${JSON.stringify(inventory, undefined, 2)})\n`
}
