import { expect, test } from 'vitest'

import type { ObservedHost } from '#observe/state.ts'
import { peerNameProblems } from '#preflight/addresses/peer-names.ts'
import { cluster, host } from '../../observe/samples.ts'

/** The messages for node2, which finds node1 at this address. */
function messages(found: string, name = 'node1'): string[] {
  const of = cluster({ nodes: { node1: { address: name }, node2: { address: 'node2' }, node3: { address: 'node3' } } })
  const at = (name: string, address: string, parts = {}): [string, ObservedHost] => [
    name,
    host(of, name, { addresses: [{ address, device: 'eth0' }], ...parts }),
  ]
  const peerAddresses = new Map([['node1', found]])
  const hosts = new Map([at('node1', '10.0.0.1'), at('node2', '10.0.0.2', { peerAddresses }), at('node3', '10.0.0.3')])
  return peerNameProblems(of, { from: 'node2', to: 'node1' }, { hosts }).map(({ error }) => error.message)
}

test.each([
  ['127.0.1.1', 'node2 resolves node1 to 127.0.1.1, its own address'],
  ['10.0.0.2', 'node2 resolves node1 to 10.0.0.2, its own address'],
  ['10.0.0.3', 'node2 resolves node1 to 10.0.0.3, the address of node3'],
])('refuses if the name of a member leads to another host: %s', (address, message) => {
  expect(messages(address)).toEqual([message])
})

test.each(['10.0.0.1', '198.51.100.7'])('accepts an address of the member, or of a router before it: %s', (address) => {
  expect(messages(address)).toEqual([])
})

test('does not ask to change the address of localhost', () => {
  expect(messages('::1', 'localhost')).toEqual([])
})
