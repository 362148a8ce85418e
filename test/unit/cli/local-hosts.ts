import { mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { vi } from 'vitest'

import { DeployError } from '#base/errors.ts'
import { main } from '#cli/main.ts'
import type { Connection, Host } from '#host/host.ts'
import { streamCommand } from '#host/shell/stream.ts'
import type { SshTarget } from '#inventory/model.ts'
import { usualRelease } from '../../lab/releases/versions.ts'
import { localShell } from '../host/local-shell.ts'

/** Writes an inventory of three nodes, with other values from the test. */
export function inventoryFile(more: Record<string, unknown> = {}): string {
  const directory = mkdtempSync(join(tmpdir(), 'etcd-deploy-hosts-'))
  const nodes = Object.fromEntries(
    ['node1', 'node2', 'node3'].map((name, at) => [name, { address: `10.0.0.${at + 1}` }]),
  )
  const ssh = { user: 'deploy', agent: false, key: join(directory, 'key'), config: false }
  writeFileSync(join(directory, 'key'), '')
  const inventory = { cluster: 'prod', version: usualRelease, nodes, ssh, binaries: { installed: '/usr/bin' }, ...more }
  writeFileSync(join(directory, 'inventory.mjs'), `export default ${JSON.stringify(inventory)}\n`)
  return join(directory, 'inventory.mjs')
}

/** A host of this name that runs its commands on the local machine. */
export function localHost(name: string): Connection {
  const shell = { ...localShell(), host: name }
  const no = () => Promise.reject(new Error('not here'))
  const host: Host = {
    name,
    target: `deploy@${name}:22`,
    cost: shell.cost,
    run: no,
    lock: no,
    dial: no,
    stream: (words, options) => streamCommand(shell, words, options),
    close: () => {},
  }
  return { kind: 'connected', host }
}

export function switchedOff(name: string): Connection {
  return {
    kind: 'unreachable',
    error: new DeployError({ host: name, message: 'no answer within 5 s', next: 'see it' }),
  }
}

/** The argument of `connectAll`. */
export type Targets = ReadonlyMap<string, SshTarget>

export interface Told {
  code: number
  stdout: string
  stderr: string
}

/** Runs the command line in this process, without a terminal. `onStdout` gets all output so far, at each write. */
export async function toldBy(args: string[], onStdout: (all: string) => void = () => {}): Promise<Told> {
  const output = { stdout: '', stderr: '' }
  const spies = (['stdout', 'stderr'] as const).map((stream) =>
    vi.spyOn(process[stream], 'write').mockImplementation((text) => {
      output[stream] += typeof text === 'string' ? text : Buffer.from(text).toString()
      if (stream === 'stdout') onStdout(output.stdout)
      return true
    }),
  )
  try {
    return { code: await main(args), ...output }
  } finally {
    for (const spy of spies) spy.mockRestore()
  }
}
