import { expect, test } from 'vitest'

import { withOnePartition } from '#observe/partitions.ts'
import type { ReachedHost } from '#observe/state.ts'
import { checkOneCluster } from '#preflight/members/one-cluster.ts'
import { cluster, etcd, host, reading, stopped } from '../../observe/samples.ts'

const three = cluster()
const ofRoot = { type: 'directory', mode: 0o700, owner: 'root', group: 'root', size: 0, modifiedS: 0 } as const
const restored: ReachedHost = {
  ...stopped(three, 'node3'),
  logIds: { clusterId: 'dd', memberId: 'd4' },
  files: new Map([['/var/lib/etcd/member', ofRoot]]),
}

function refusalOf(hosts: Record<string, ReachedHost>) {
  return checkOneCluster(three, withOnePartition(reading(hosts).observed))[0]?.error ?? expect.fail()
}

test('if only the original cluster serves, the first advice keeps it, and the last one the restored data', () => {
  const { message, next } = refusalOf({ node3: restored })
  expect(message).toContain('the data of node3 belongs to root')
  expect(next[0]).toMatch(/^recommended: keep the data of node1, node2.*member replace node3/)
  expect(next.at(-1)).toMatch(/lose the writes that only node1, node2 took.*recover --from node3/)
})

test.each([
  ['both serve', { node3: host(three, 'node3', { etcd: etcd(three, 'node3', { clusterId: 'dd' }) }) }],
  [
    'neither serves',
    {
      node1: host(three, 'node1', { etcd: etcd(three, 'node1', { healthy: false }) }),
      node2: stopped(three, 'node2'),
      node3: restored,
    },
  ],
])('no side is recommended if %s', (_, hosts) => {
  expect(refusalOf(hosts).next[0]).toMatch(/^each side may have writes/)
})
