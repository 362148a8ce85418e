import { expect, it } from 'vitest'

import { cloneWarnings } from '#host/clones.ts'
import type { Connection, Host, StreamOptions } from '#host/host.ts'

interface Machine {
  key: string
  id: string
  network: string
  /** The key in /etc/ssh. */
  file: string
}

function host(name: string, { key, id, network, file }: Machine): [string, Connection] {
  const stream = async (_: readonly string[], { onOutput }: StreamOptions) => {
    void onOutput('stdout', Buffer.from(`${id}\nboot\n${network}\nssh-ed25519 ${file} root@image\n`))
    return { kind: 'exit', code: 0 } as const
  }
  return [name, { kind: 'connected', host: { name, hostKeys: [key], stream } as unknown as Host }]
}

const node1 = { key: 'K1', id: 'm1', network: 'net:[1]', file: 'K1' }
const warnings = (other: Partial<Machine>) =>
  cloneWarnings(new Map([host('node1', node1), host('node4', { ...node1, ...other })]), new AbortController().signal)

it('hosts with the same host key are clones', async () => {
  const [warning = expect.fail(), ...more] = await warnings({ id: 'm4', network: 'net:[4]' })
  expect(more).toEqual([])
  expect(warning).toMatchObject({ message: expect.stringMatching(/^node4 is a clone of node1/) })
  expect(warning.next.join()).toContain('ssh-keygen -A')
  expect(warning.next.join()).not.toContain('machine-id')
})

it('a copied machine ID is named too', async () => {
  const [warning] = await warnings({ network: 'net:[4]' })
  expect(warning?.next.join()).toContain('systemd-machine-id-setup')
})

it.each([
  ['hosts with their own keys', { key: 'K4', network: 'net:[4]' }],
  ['hosts that match the same pattern in known_hosts', { network: 'net:[4]', file: 'K4' }],
  ['two addresses of one machine', {}],
])('%s are no clones', async (_, other) => {
  expect(await warnings(other)).toEqual([])
})
