import { expect, test } from 'vitest'

import { mayBeElecting } from '#observe/after-election.ts'
import type { ObservedHost } from '#observe/state.ts'
import { away, cluster, etcd, host, stopped } from './samples.ts'

const of = cluster()
const serving = (name: string): ObservedHost => host(of, name)
const leaderless = (name: string): ObservedHost =>
  host(of, name, { etcd: etcd(of, name, { healthy: false }, { leader: undefined }) })

test.each<[string, boolean, ObservedHost[]]>([
  ['the leader has failed and the others run', true, [stopped(of, 'node1'), leaderless('node2'), leaderless('node3')]],
  ['one of them already knows the new leader', true, [away, leaderless('node2'), serving('node3')]],
  ['two are healthy, which is a quorum', false, [leaderless('node1'), serving('node2'), serving('node3')]],
  [
    'one runs alone and cannot elect a leader',
    false,
    [stopped(of, 'node1'), stopped(of, 'node2'), leaderless('node3')],
  ],
])('if %s, an election may be in progress: %s', (_, expected, [node1, node2, node3]) => {
  const hosts = Object.entries({ node1, node2, node3 }) as [string, ObservedHost][]
  expect(mayBeElecting(of, { hosts: new Map(hosts) })).toBe(expected)
})
