import { mkdirSync } from 'node:fs'
import { join } from 'node:path'

import { mustRun } from '../test/lab/process.ts'
import type { Architecture } from './architectures.ts'
import type { Component } from './sbom.ts'

/** The Node.js in the packages. For a newer one, set its version, and take the checksums from the error message. */
const version = '24.24.0'
const checksums: Record<Architecture, string> = {
  x64: 'sha512-xYN4A7XAcYxmqIBttSk7fqc+bJzsZoID7vOkRt0Q15P21Sjc9NdoOQWk94YYs8LQNaCUhN7P0Kz0quC7Q6+/TA==',
  arm64: 'sha512-pxQg6NSyNSbDkc/kp1M+AiVWL5piml+GwA7qVlho/cwdJ/7EHbxWGlyM4rnaDtsSN6opRIRQb3mt0tzoslDotQ==',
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
