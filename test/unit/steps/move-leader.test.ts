import { expect, test } from 'vitest'

import { successorsOf } from '#observe/members.ts'
import type { ObservedHost } from '#observe/state.ts'
import { moveLeader } from '#steps/move-leader.ts'
import { away, cluster, host, reading, stopped } from '../observe/samples.ts'

/** node1 leads, and each node has a zone of its own. */
function situation(leaderZone: string | undefined, hosts: Record<string, ObservedHost> = {}) {
  const nodes = ['a', 'b', 'c'].map((zone, index) => [`node${index + 1}`, { address: `10.0.0.${index + 1}`, zone }])
  const of = cluster({ nodes: Object.fromEntries(nodes), ...(leaderZone && { leaderZone }) })
  return [of, reading(hosts, { cluster: of }).observed] as const
}

const idsIn = (successors = ''): string[] => successors.match(/\w+(?==)/g) ?? []
const cutOff = { node3: host(cluster(), 'node3', { peerPorts: new Map([['node2', 'blocked']]) }) }

test.each([
  [undefined, {}, ['b2', 'c3']],
  ['c', {}, ['c3']],
  ['a', {}, ['b2', 'c3']],
  ['c', { node3: stopped(cluster(), 'node3') }, ['b2']],
])('with leaderZone %s, a hand-over prefers a healthy member there (%#)', (zone, hosts, ids) => {
  expect(idsIn(successorsOf(...situation(zone, hosts), 'node1'))).toEqual(ids)
})

test('the leader moves to its zone', () => {
  const change = moveLeader(...situation('c'))
  expect([change?.host, idsIn(change?.script.args?.[0])]).toEqual(['node1', ['c3']])
})

test.each([
  ['no zone is wanted', undefined, {}],
  ['it is there', 'a', {}],
  ['the zone is down', 'c', { node3: away }],
  ['its successor would not reach a member', 'c', cutOff],
])('the leader stays if %s', (_, zone, hosts) => {
  expect(moveLeader(...situation(zone, hosts))).toBeUndefined()
})
