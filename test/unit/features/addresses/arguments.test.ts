import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import { DeployError } from '#base/errors.ts'
import { movesOf, requestedMovesOf, type AddressArguments } from '#features/addresses/arguments.ts'
import { onlyEndpoints } from '#inventory/move.ts'
import { cluster } from '../../observe/samples.ts'

const of = cluster({
  nodes: {
    node1: { address: '10.0.0.1' },
    node2: { address: '10.0.0.2' },
    node3: { peer: { address: '10.0.0.3' }, client: { address: '192.168.0.3' } },
  },
})

/** Returns lines such as `node2 10.0.0.2→10.0.0.9`: the peer addresses, then the client addresses if they differ. */
function asked(options: AddressArguments): string[] {
  const wishes = requestedMovesOf(options, of, (node) => [node])
  return movesOf(of, wishes, onlyEndpoints).map(({ node, from, to }) => {
    const sides = [`${from.peer.address}→${to.peer.address}`, `${from.client.address}→${to.client.address}`]
    return `${node} ${[...new Set(sides)].join(' ')}`
  })
}

function refused(options: AddressArguments): DeployError {
  try {
    asked(options)
  } catch (error) {
    if (error instanceof DeployError) return error
    throw error
  }
  throw new Error('not refused')
}

test('moves one member', () => {
  expect(asked({ node: 'node2', address: '10.0.0.9' })).toEqual(['node2 10.0.0.2→10.0.0.9'])
})

test('a member that already has the address does not move', () => {
  expect(asked({ node: 'node2', address: '10.0.0.2' })).toEqual([])
})

test('--map accepts addresses, names, several networks of one member, and a file', () => {
  const map = '10.0.0.1=10.1.0.1,node2=10.1.0.2,10.0.0.3=10.1.0.3,192.168.0.3=192.168.1.3'
  const all = ['node1 10.0.0.1→10.1.0.1', 'node2 10.0.0.2→10.1.0.2', 'node3 10.0.0.3→10.1.0.3 192.168.0.3→192.168.1.3']
  expect(asked({ map })).toEqual(all)
  const folder = mkdtempSync(join(tmpdir(), 'etcd-deploy-map-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const file = join(folder, 'map.txt')
  writeFileSync(file, `# new subnet\n${map.replaceAll(',', '\n')}  # the last\n\n`)
  expect(asked({ map: file })).toEqual(all)
  writeFileSync(file, map.replaceAll('=', ' ').replaceAll(',', '\r\n'))
  expect(asked({ map: file })).toEqual(all)
  writeFileSync(file, map.replaceAll(',', '\r'))
  expect(asked({ map: file })).toEqual(all)
})

test('the same --map can be repeated: members that already have the new address do not move', () => {
  expect(asked({ map: '10.9.0.1=10.0.0.1,10.0.0.2=10.0.0.9' })).toEqual(['node2 10.0.0.2→10.0.0.9'])
  expect(asked({ map: '10.9.0.1=10.0.0.1' })).toEqual([])
})

test.each<[string, AddressArguments, RegExp, string | undefined]>([
  ['an unknown node', { node: 'nod2', address: '10.0.0.9' }, /no node nod2/, 'did you mean node2?'],
  ['an invalid address', { node: 'node2', address: '10.0.0.999' }, /not an IPv4 address/, undefined],
  ['a listen address', { node: 'node2', address: '0.0.0.0' }, /address to listen on/, undefined],
  ['a URL', { node: 'node2', address: 'https://10.0.0.9:2380' }, /is a URL/, undefined],
  ['a node without an address', { node: 'node2' }, /name the new address or port of node2/, undefined],
  ['an address without a node', { peer: '10.0.0.9' }, /name the member/, undefined],
  ['a map and a node', { node: 'node2', map: '10.0.0.1=10.1.0.1' }, /omit the name/, undefined],
  ['a map with an unknown address', { map: '10.9.0.1=10.1.0.1' }, /no member is at 10\.9\.0\.1/, undefined],
  ['a map with two equal signs', { map: '10.0.0.1=10.1.0.1=10.2.0.1' }, /is not OLD=NEW/, undefined],
  ['a map without a new address', { map: '10.0.0.1=' }, /is not OLD=NEW/, undefined],
  ['an empty file', { map: '/dev/null' }, /\/dev\/null contains no addresses/, 'write one OLD=NEW in each line'],
  ['a missing file', { map: '/nowhere/map.txt' }, /neither OLD=NEW nor a file/, undefined],
  [
    'one address for a member that has two',
    { node: 'node3', address: '10.0.0.9' },
    /--peer 10|different addresses for peers/,
    undefined,
  ],
])('refuses %s', (_, options, words, next) => {
  const error = refused(options)
  expect(error.exitCode).toBe(2)
  expect(error.message).toMatch(words)
  if (next !== undefined) expect([error.next].flat()).toContain(next)
})
