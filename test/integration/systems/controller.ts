import { globSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'

import type { Inventory } from '#inventory/define.ts'
import type { Architecture } from '../../../packaging/architectures.ts'
import { downloadNode } from '../../../packaging/node-runtime.ts'
import { writeTree } from '../../../packaging/tree.ts'
import { root } from '../../docs/pages.ts'
import { stateFiles } from '../../lab/lab.ts'
import { mustRun } from '../../lab/process.ts'
import type { Machine } from '../../lab/systems/machine.ts'

/** An emulated processor is about ten times slower. */
export const timeouts = { connect: '2m', start: '5m' } as const

/** Installs the files of our packages on the machine, and gives the user deploy this inventory, in its home. */
export async function makeController(
  machine: Machine,
  architecture: Architecture,
  inventory: Omit<Inventory, 'ssh'>,
): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'etcd-deploy-test-'))
  await mustRun('npm', ['pack', '--ignore-scripts', '--pack-destination', folder], { cwd: root })
  const [npmPackage = ''] = globSync(join(folder, '*.tgz'))
  await writeTree(join(folder, 'tree'), { architecture, npmPackage, node: await downloadNode(architecture, folder) })
  await machine.copy([join(folder, 'tree')], '/usr/lib/etcd-deploy')
  await machine.output('chmod -R a+rX /usr/lib/etcd-deploy; ln -s /usr/lib/etcd-deploy/bin/etcd-deploy /usr/bin')
  const { key, knownHosts } = stateFiles
  const ssh = { user: 'deploy', sudo: true, key: basename(key), knownHosts: basename(knownHosts), timeouts }
  writeFileSync(join(folder, 'inventory.ts'), `export default ${JSON.stringify({ ...inventory, ssh })} as const\n`)
  await machine.copy([join(folder, 'inventory.ts'), key, knownHosts], '.', 'deploy')
  rmSync(folder, { recursive: true })
}
