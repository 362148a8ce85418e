import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { vi } from 'vitest'

import { main } from '#cli/main.ts'
import { createPki } from '#pki/open.ts'
import type { PkiStore } from '#pki/store.ts'
import { usualRelease } from '../../../../lab/releases/versions.ts'
import { temporaryFolder } from '../../../pki/openssl.ts'
import { notBefore } from '../../../pki/samples.ts'

export interface Site {
  folder: string
  inventory: string
  /** Runs `etcd-deploy certs …`. */
  certs: Site['run']
  /** Runs `etcd-deploy …` with this inventory and without a terminal. */
  run(...args: string[]): Promise<{ code: number; stdout: string; stderr: string }>
}

const nodes = { node1: { address: '10.0.0.1' }, node2: { address: '10.0.0.2' }, node3: { address: '10.0.0.3' } }

/** Creates a directory with an inventory. */
export function site(tls: Record<string, unknown> = {}): Site {
  const folder = join(temporaryFolder(), 'site')
  const inventory = join(folder, 'inventory.mjs')
  mkdirSync(folder)
  writeFileSync(
    inventory,
    `export default ${JSON.stringify({ cluster: 'prod', version: usualRelease, nodes, tls: { ...tls } })}\n`,
  )
  const made: Site = {
    folder,
    inventory,
    certs: (...args) => made.run('certs', ...args),
    async run(...args) {
      const output = { stdout: '', stderr: '' }
      const listen = (stream: 'stdout' | 'stderr') =>
        vi.spyOn(process[stream], 'write').mockImplementation((text) => {
          output[stream] += typeof text === 'string' ? text : Buffer.from(text).toString()
          return true
        })
      const spies = [listen('stdout'), listen('stderr')]
      try {
        return { code: await main([...args, '-i', inventory]), ...output }
      } finally {
        for (const spy of spies) spy.mockRestore()
      }
    },
  }
  return made
}

/** Creates `pki/` as the first `up` does. */
export async function madePki({ folder }: Site, leafDays = 365): Promise<PkiStore> {
  const tls = { key: 'ecdsa-p256', subject: {}, caYears: 10, leafDays } as const
  return createPki(join(folder, 'pki'), 'prod', tls, notBefore)
}
