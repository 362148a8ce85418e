import { describe, expect, test } from 'vitest'

import { DeployError } from '#base/errors.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { movesOf, requestedMovesOf, type AddressArguments } from '#features/addresses/arguments.ts'
import { changeBackLine } from '#features/addresses/change-line.ts'
import { resumeMoves, requestedMovesOnResume } from '#features/addresses/resume.ts'
import type { Cluster, Endpoints } from '#inventory/model.ts'
import { onlyEndpoints } from '#inventory/move.ts'
import { movesRecorded } from '#session/operation/recorded-places.ts'
import { worded } from '../../../facts.ts'
import { cluster } from '../../observe/samples.ts'

const of = cluster()
const subnet = '10.0.0.1=10.0.1.1,10.0.0.2=10.0.1.2'

function unfinished(options: AddressArguments, more: Record<string, unknown> = {}): OperationRecord {
  const wishes = requestedMovesOf(options, of, (node) => [node])
  const args = { moves: movesOf(of, wishes, onlyEndpoints), ...more }
  return { name: 'change-ip', args, finish: 'etcd-deploy change-ip', since: '', controller: '', told: [] }
}

function goals(operation: OperationRecord): string[] {
  return movesRecorded(operation).map(({ node, to }) => `${node} ${to.peer.address}:${to.peer.port}`)
}

function goalsAfter(recorded: OperationRecord, options: AddressArguments): string[] {
  return goals(resumeMoves(recorded, requestedMovesOnResume(options, of, movesRecorded(recorded))))
}

test.each<[string, AddressArguments, AddressArguments]>([
  ['no arguments', { node: 'node2', address: '10.0.1.2' }, {}],
  ['the same address', { node: 'node2', address: '10.0.1.2' }, { node: 'node2', address: '10.0.1.2' }],
  ['the same port', { node: 'node2', peerPort: 12380 }, { node: 'node2', peerPort: 12380 }],
  ['the same map', { map: subnet }, { map: subnet }],
  ['the same map with a member that does not move', { map: subnet }, { map: `${subnet},10.0.0.3=10.0.0.3` }],
  ['one of several members', { map: subnet }, { node: 'node1', address: '10.0.1.1' }],
])('resumes with %s', (_, first, second) => {
  const recorded = unfinished(first)
  expect(goalsAfter(recorded, second)).toEqual(goals(recorded))
})

test.each<[string, AddressArguments, AddressArguments, string[]]>([
  [
    'the old address',
    { node: 'node2', address: '10.0.1.2' },
    { node: 'node2', address: '10.0.0.2' },
    ['node2 10.0.0.2:2380'],
  ],
  ['the old port', { node: 'node2', peerPort: 12380 }, { node: 'node2', peerPort: 2380 }, ['node2 10.0.0.2:2380']],
  [
    'a map to the old addresses',
    { map: subnet },
    { map: '10.0.1.1=10.0.0.1,10.0.1.2=10.0.0.2' },
    ['node1 10.0.0.1:2380', 'node2 10.0.0.2:2380'],
  ],
])('reverses the change with %s', (_, first, second, expected) => {
  expect(goalsAfter(unfinished(first), second)).toEqual(expected)
})

test.each<[string, AddressArguments, AddressArguments, Record<string, unknown>]>([
  ['another address', { node: 'node2', address: '10.0.1.2' }, { node: 'node2', address: '10.0.1.9' }, {}],
  ['another member', { node: 'node2', address: '10.0.1.2' }, { node: 'node1', address: '10.0.1.1' }, {}],
  ['the old address of only one member', { map: subnet }, { node: 'node1', address: '10.0.0.1' }, {}],
  [
    'the old address during a recovery from a lost quorum',
    { node: 'node2', address: '10.0.1.2' },
    { node: 'node2', address: '10.0.0.2' },
    { copy: 'member.before' },
  ],
])('refuses %s', (_, first, second, more) => {
  try {
    goalsAfter(unfinished(first, more), second)
  } catch (error) {
    expect(error).toBeInstanceOf(DeployError)
    expect(error).toMatchObject({ code: 'operation-unfinished', exitCode: 3, ...worded(/: node\d/) })
    return
  }
  throw new Error('not refused')
})

describe('the printed command moves all members back', () => {
  test.each<[string, AddressArguments]>([
    ['one member', { node: 'node2', address: '10.0.1.2' }],
    ['one member with a new port', { node: 'node2', address: '10.0.1.2', peerPort: 12380 }],
    ['several members', { map: subnet }],
  ])('%s', (_, asked) => {
    expect(endsOf(reversed(of, asked))).toEqual(endsOf(of.nodes))
  })

  test('several members, one with different addresses for peers and clients', () => {
    const split = cluster({
      nodes: {
        node1: { address: '10.0.0.1' },
        node2: { peer: { address: '10.0.0.2' }, client: { address: '10.5.0.2' }, ssh: { host: '10.0.0.2' } },
      },
    })
    const map = '10.0.0.1=10.0.1.1,10.0.0.2=10.0.1.2,10.5.0.2=10.5.1.2'
    expect(endsOf(reversed(split, { map }))).toEqual(endsOf(split.nodes))
  })
})

test('no single command restores the ports of several members', () => {
  const moves = movesOf(
    of,
    ['node1', 'node2'].map((node) => ({ node, peerPort: 12380 })),
    onlyEndpoints,
  )
  expect(changeBackLine(moves)).toMatch(/^finish the change first, .* in the inventory/)
})

/** Follows the printed command, and returns the new goals of all members. */
function reversed(inventory: Cluster, asked: AddressArguments): Endpoints[] {
  const wishes = requestedMovesOf(asked, inventory, (node) => [node])
  const moves = movesOf(inventory, wishes, onlyEndpoints)
  const recorded = { name: 'change-ip', args: { moves }, finish: '', since: '', controller: '', told: [] }
  const [node, ...rest] = changeBackLine(moves)
    .replace(/^etcd-deploy change-ip /, '')
    .split(' ')
  const back: AddressArguments = node === '--map' ? { map: rest.join(' ') } : { node: node ?? '', ...flagsOf(rest) }
  const goals = movesRecorded(resumeMoves(recorded, requestedMovesOnResume(back, inventory, moves)))
  return inventory.nodes.map((each) => goals.find((move) => move.node === each.name)?.to ?? each)
}

function flagsOf(words: readonly string[]): AddressArguments {
  const [address] = words
  if (address !== undefined && !address.startsWith('--')) return { address }
  const after = (flag: string): string | undefined => words[words.indexOf(flag) + 1 || words.length]
  const [peer, client, port] = [after('--peer'), after('--client'), after('--peer-port')]
  return { ...(peer && { peer }), ...(client && { client }), ...(port && { peerPort: Number(port) }) }
}

function endsOf(places: readonly Endpoints[]): string[] {
  return places.map(({ peer, client }) => `${peer.address}:${peer.port} ${client.address}:${client.port}`)
}
