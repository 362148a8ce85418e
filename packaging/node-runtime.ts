import { mkdirSync } from 'node:fs'
import { join } from 'node:path'

import { mustRun } from '../test/lab/process.ts'
import type { Architecture } from './architectures.ts'
import type { Component } from './sbom.ts'

/** The Node.js in the packages. For a newer one, set its version, and take the checksums from the error message. */
const version = '26.15.1'
const checksums: Record<Architecture, string> = {
  x64: 'sha512-82fwYN3CqtVzekJVN9X42nvUc15qwR7kfgT0+njmxH/edUbwyqicOE+8pZ0CMxFqb1lZRi6kUjpoN7JQ5fkmLQ==',
  arm64: 'sha512-NK7EaNKQmgpHGI3bk48eZsXdgLUlg5Bj3kFw0xZqdDcNnZqlIZzcmUeR9NmMTIanFSIpVzrcTi9zOzfdFoyxFQ==',
}

export const nodeComponent: Component = {
  type: 'application',
  name: 'node',
  version,
  purl: `pkg:generic/node@${version}`,
  licenses: [{ expression: 'MIT' }],
}

/** Downloads Node.js for an architecture, and returns the directory with `bin/node` and `LICENSE`. */
export async function downloadNode(architecture: Architecture, folder: string): Promise<string> {
  const name = `node-linux-${architecture}@${version}`
  const [packed] = JSON.parse(await mustRun('npm', ['pack', '--json', '--pack-destination', folder, name])) as {
    filename: string
    integrity: string
  }[]
  if (packed?.integrity !== checksums[architecture])
    throw new Error(`${name} has the checksum ${packed?.integrity}, but packaging/node-runtime.ts expects another one`)
  const target = join(folder, `node-${architecture}`)
  mkdirSync(target)
  const wanted = ['package/bin/node', 'package/LICENSE']
  await mustRun('tar', ['-xzf', join(folder, packed.filename), '-C', target, '--strip-components=1', ...wanted])
  return target
}
