import { expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import type { OperationRecord } from '#engine/operation.ts'
import { changeBackLine } from '#features/addresses/change-line.ts'
import type { Cluster, Endpoints } from '#inventory/model.ts'
import type { ObservedHost, ReachedHost, ObservedState } from '#observe/state.ts'
import { readOperationProgress } from '#session/operation/registry.ts'
import { away, cluster, etcd, host, memberEntries, stopped } from '../../observe/samples.ts'

const of = cluster()

function observed(hosts: Record<string, ObservedHost> = {}): ObservedState {
  return { hosts: new Map(of.nodes.map(({ name }) => [name, hosts[name] ?? host(of, name)])) }
}

/** All members return this member list. */
function listing(entries: ReturnType<typeof memberEntries>): ObservedState {
  return observed(
    Object.fromEntries(
      of.nodes.map(({ name }) => [name, host(of, name, { etcd: etcd(of, name, { members: entries }) })]),
    ),
  )
}

function operation(name: string, args: OperationRecord['args']): OperationRecord {
  return { name, args, finish: `etcd-deploy ${name}`, since: '', controller: '', told: [] }
}

const all = memberEntries(of)
const noList = observed(Object.fromEntries(of.nodes.map(({ name }) => [name, stopped(of, name)])))
const at = (address: string, port = 2379): Endpoints => ({
  peer: { address, port: 2380, listen: address },
  client: { address, port, listen: address, advertise: [address] },
})
const [node1, node2, node3] = of.nodes as [Cluster['nodes'][0], Cluster['nodes'][0], Cluster['nodes'][0]]
const move = { node: 'node3', from: { peer: node3.peer, client: node3.client }, to: at('10.9.9.3') }
const byAddress = (entry: (typeof all)[0], address: string) => ({ ...entry, peerUrls: [`http://${address}:2380`] })
const env = (text: string): Partial<ReachedHost> => ({
  files: new Map([
    [layoutOf(of).env, { type: 'file', mode: 0o640, owner: 'root', group: 'etcd', size: 1, modifiedS: 0, text }],
  ]),
})
const movedEnv = env(
  'ETCD_INITIAL_ADVERTISE_PEER_URLS=http://10.9.9.3:2380\nETCD_LISTEN_PEER_URLS=http://10.9.9.3:2380\n' +
    'ETCD_LISTEN_CLIENT_URLS=http://10.9.9.3:2379\nETCD_ADVERTISE_CLIENT_URLS=http://10.9.9.3:2379\n',
)
const running = (version: string) => host(of, 'node1', { etcd: etcd(of, 'node1', {}, { version }) })
const asNode3 = { ...all[2]!, id: 'dd' }

test.each<[string, string, OperationRecord['args'], ObservedState, string]>([
  ['the member is still in the list', 'member remove', { node: 'node3', id: 'c3' }, observed(), 'nothing'],
  [
    'the member is no longer in the list',
    'member remove',
    { node: 'node3', id: 'c3' },
    listing(all.slice(0, 2)),
    'changed',
  ],
  [
    'the node has a new member',
    'member remove',
    { node: 'node3', id: 'c3' },
    listing([...all.slice(0, 2), asNode3]),
    'nothing',
  ],
  ['no member returns a list', 'member remove', { node: 'node3', id: 'c3' }, noList, 'unknown'],
  ['etcd does not have the member', 'member add', { node: 'node3' }, listing(all.slice(0, 2)), 'nothing'],
  [
    'the member was added, but has never started',
    'member add',
    { node: 'node3' },
    listing([all[0]!, all[1]!, { ...all[2]!, name: '' }]),
    'changed',
  ],
  [
    'the old member is still in the list',
    'member replace',
    { node: 'node3', id: 'c3' },
    observed({ node3: away }),
    'nothing',
  ],
  [
    'the old member is no longer in the list',
    'member replace',
    { node: 'node3', id: 'c3' },
    listing(all.slice(0, 2)),
    'changed',
  ],
  ['etcd has the old address', 'change-ip', { moves: [move] }, observed(), 'nothing'],
  [
    'etcd has the new address',
    'change-ip',
    { moves: [move] },
    listing([all[0]!, all[1]!, byAddress(all[2]!, '10.9.9.3')]),
    'changed',
  ],
  [
    'the settings have the new address',
    'change-ip',
    { moves: [move] },
    observed({ node3: host(of, 'node3', movedEnv) }),
    'changed',
  ],
  ['the host is unreachable', 'change-ip', { moves: [move] }, observed({ node3: away }), 'unknown'],
  ['all members run the old release', 'upgrade', { from: '3.6.18', to: '3.7.5' }, observed(), 'nothing'],
  [
    'one member runs the new release',
    'upgrade',
    { from: '3.6.18', to: '3.7.5' },
    observed({ node1: running('3.7.5') }),
    'changed',
  ],
  ['a host is unreachable', 'upgrade', { from: '3.6.18', to: '3.7.5' }, observed({ node3: away }), 'unknown'],
  ['all members use http', 'tls enable', { mode: 'mutual' }, observed(), 'nothing'],
  [
    'the settings of one member have https',
    'tls enable',
    { mode: 'mutual' },
    observed({ node1: host(of, 'node1', env('ETCD_LISTEN_CLIENT_URLS=http://a:2379,https://a:2379\n')) }),
    'changed',
  ],
  ['the operation cannot be cancelled', 'snapshot restore', {}, observed(), 'changed'],
])('if %s, the progress of %s is reported', async (_, name, args, state, kind) => {
  expect((await readOperationProgress(of, operation(name, args), state)).kind).toBe(kind)
})

test('a snapshot-count of 100 shows that the upgrade has restarted the member, unless the inventory sets it', async () => {
  const process = { executable: '', upS: 90, environment: { ETCD_SNAPSHOT_COUNT: '100' } }
  const state = observed({ node1: host(of, 'node1', { process }) })
  const upgrade = operation('upgrade', { from: '3.6.18', to: '3.7.5' })
  expect((await readOperationProgress(of, upgrade, state)).kind).toBe('changed')
  expect((await readOperationProgress(cluster({ settings: { 'snapshot-count': 100 } }), upgrade, state)).kind).toBe(
    'nothing',
  )
})

test('if an operation has changed something, the commands to finish it or to roll it back are listed', async () => {
  const next = async (name: string, args: OperationRecord['args'], state: ObservedState) => {
    const progress = await readOperationProgress(of, operation(name, args), state)
    return progress.kind === 'nothing' ? [] : progress.next
  }
  expect(await next('member add', { node: 'node3' }, observed())).toEqual([
    'finish it: etcd-deploy member add',
    'or remove it again: etcd-deploy member remove node3',
  ])
  expect(await next('upgrade', { from: '3.6.18', to: '3.7.5' }, observed({ node1: running('3.7.5') }))).toContain(
    'or roll back: etcd-deploy upgrade 3.6.18',
  )
  expect(await next('change-ip', { moves: [move] }, observed({ node3: host(of, 'node3', movedEnv) }))).toContain(
    `or move back: etcd-deploy change-ip node3 ${node3.peer.address}`,
  )
})

test('the rollback command of change-ip restores the old addresses', () => {
  const other = { node: 'node2', from: { peer: node2.peer, client: node2.client }, to: at('10.9.9.2') }
  const port = { node: 'node1', from: at(node1.peer.address), to: at(node1.peer.address, 2479) }
  expect(changeBackLine([other, move])).toBe(
    `etcd-deploy change-ip --map 10.9.9.2=${node2.peer.address},10.9.9.3=${node3.peer.address}`,
  )
  expect(changeBackLine([port])).toBe('etcd-deploy change-ip node1 --client-port 2379')
})
