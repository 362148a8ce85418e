import { expect, test } from 'vitest'

import { missingUnits } from '#preflight/missing-unit.ts'
import { cluster, host, stopped } from '../observe/samples.ts'

const of = cluster()
const files = new Map(['snap', 'wal'].map((name) => [`/var/lib/etcd/member/${name}`, {} as never]))

test.each([
  [
    'a reinstalled host with its data',
    { loaded: false },
    'etcd is not installed: there is no etcd.service on the host',
  ],
  ['a masked unit', { loaded: false, isMasked: true }, 'etcd.service is masked, so that the member cannot start'],
])('a restart is refused on %s, and leads to up', (_, unit, message) => {
  const hosts = new Map([
    ['node1', host(of, 'node1')],
    ['node2', { ...stopped(of, 'node2', unit), files }],
  ])
  const [problem, ...others] = missingUnits(of, { hosts })
  expect(others).toEqual([])
  expect(problem?.error).toMatchObject({ host: 'node2', message, exitCode: 3 })
  expect(problem?.error.next.join()).toContain('etcd-deploy up --on node2')
})

test('a stopped member with its unit can be started', () => {
  expect(missingUnits(of, { hosts: new Map([['node2', stopped(of, 'node2')]]) })).toEqual([])
})

test('a host without unit and data leads to a replacement, as up would refuse it', () => {
  const hosts = new Map(of.nodes.map(({ name }) => [name, host(of, name)]))
  hosts.set('node2', stopped(of, 'node2', { loaded: false }))
  const errors = missingUnits(of, { hosts }).map(({ error }) => [error.code, error.next.join()])
  expect(errors).toEqual([['data-missing', expect.stringContaining('member replace node2')]])
})
