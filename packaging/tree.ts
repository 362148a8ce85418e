import { chmodSync, cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { mustRun } from '../test/lab/process.ts'
import { architectures, type Architecture } from './architectures.ts'

const repository = join(import.meta.dirname, '..')

/** Inventories import `node:fs` and read `process.env`, and an editor needs the types of both. */
export const typePackages = ['@types/node', 'undici-types']

export interface TreeParts {
  architecture: Architecture
  /** The archive that `npm pack` has written. */
  npmPackage: string
  /** A directory with `bin/node` and `LICENSE`. */
  node: string
}

/** Writes the directory that all packages for an architecture contain: the npm package, Node.js, and a launcher. */
export async function writeTree(target: string, { architecture, npmPackage, node }: TreeParts): Promise<void> {
  mkdirSync(join(target, 'node/bin'), { recursive: true })
  await mustRun('tar', ['-xzf', npmPackage, '-C', target, '--strip-components=1'])
  for (const file of ['bin/node', 'LICENSE']) cpSync(join(node, file), join(target, 'node', file))
  for (const name of typePackages)
    cpSync(join(repository, 'node_modules', name), join(target, 'node_modules', name), { recursive: true })
  writeLauncher(target, architecture)
}

export function writeLauncher(target: string, architecture: Architecture): void {
  const text = readFileSync(join(import.meta.dirname, 'launcher.sh'), 'utf8')
    .replaceAll('@LOADER@', architectures[architecture].loader)
    .replaceAll('@ARCH@', architecture)
  writeFileSync(join(target, 'bin/etcd-deploy'), text)
  chmodSync(join(target, 'bin/etcd-deploy'), 0o755)
}
