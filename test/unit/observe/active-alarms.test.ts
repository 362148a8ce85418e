import { expect, test } from 'vitest'

import { activeAlarms } from '#observe/active-alarms.ts'
import { cluster, etcd, host } from './samples.ts'

const of = cluster()
const withErrors = (errors: string[], healthy = true) =>
  host(of, 'node1', { etcd: etcd(of, 'node1', { healthy }, { errors }) })

/** The formats of 3.4, 3.5, 3.6 and 3.7. */
test.each([
  ['an alarm without a member ID', 'alarm:CORRUPT ', [{ memberId: '0', kind: 'CORRUPT' }]],
  ['the same in 3.7', 'alarm:CORRUPT', [{ memberId: '0', kind: 'CORRUPT' }]],
  ['an alarm of a member, whose ID is decimal', 'memberID:1234 alarm:NOSPACE ', [{ memberId: '4d2', kind: 'NOSPACE' }]],
  ['the same in 3.7', 'memberID:1234  alarm:NOSPACE', [{ memberId: '4d2', kind: 'NOSPACE' }]],
  ['an alarm of a later etcd', 'memberID:1 alarm:HOT', [{ memberId: '1', kind: 'unknown' }]],
  ['a missing leader, which is no alarm', 'etcdserver: no leader', []],
])('%s', (_, text, alarms) => {
  expect(activeAlarms({ hosts: new Map([['node1', withErrors([text])]]) })).toEqual(alarms)
})

test('counts an alarm of several members once, and ignores old alarms of a member without quorum', () => {
  const observed = {
    hosts: new Map([
      ['node1', withErrors(['alarm:CORRUPT '])],
      ['node2', withErrors(['alarm:CORRUPT '])],
      ['node3', withErrors(['memberID:1 alarm:NOSPACE '], false)],
    ]),
  }
  expect(activeAlarms(observed)).toEqual([{ memberId: '0', kind: 'CORRUPT' }])
})
