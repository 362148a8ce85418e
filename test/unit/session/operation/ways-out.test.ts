import { expect, test } from 'vitest'

import type { OperationRecord } from '#engine/operation.ts'
import type { ObservedHost } from '#observe/state.ts'
import { readCommandsToEnd } from '#session/operation/ways-out.ts'
import { away, cluster, host, stopped } from '../../observe/samples.ts'
import { sampleSession } from '../sample-session.ts'

const of = cluster()
const record: OperationRecord = {
  name: 'member replace',
  args: { node: 'node2', id: 'b2' },
  finish: 'etcd-deploy member replace node2',
  since: '',
  controller: '',
  told: [],
}

test.each<[string, ObservedHost, string]>([
  [
    'replaced or removed if the others are healthy',
    host(of, 'node2'),
    'etcd-deploy member replace node3 --with ADDRESS, or etcd-deploy member remove node3',
  ],
  [
    'only removed beside a voter without data',
    { ...stopped(of, 'node2'), files: new Map() },
    'etcd-deploy member remove node3',
  ],
])('the member of a lost host can be %s', async (_, node2, repairs) => {
  const hosts = new Map(Object.entries({ node1: host(of, 'node1'), node2, node3: away }))
  const next = await readCommandsToEnd(sampleSession({ cluster: of }), record, { hosts })
  expect(next.at(-1)).toBe(`or, if the host of node3 is permanently lost: ${repairs}`)
})

test('without a quorum, no member can be repaired, so the way out is recover', async () => {
  const hosts = new Map(Object.entries({ node1: stopped(of, 'node1'), node2: away, node3: away }))
  const next = await readCommandsToEnd(sampleSession({ cluster: of }), record, { hosts })
  expect(next.at(-1)).toMatch(/node2 and node3 .*: etcd-deploy recover$/)
  expect(next.join()).not.toContain('member remove')
})
