import { expect, test } from 'vitest'

import { presumedMembers } from '#features/adoption/survey/presumed-members.ts'
import { unmanagedMember } from './samples.ts'

test('lists the running members with their IDs, and those that only the settings name', () => {
  const initial = 's1=http://10.0.0.1:2380,s2=http://10.0.0.9:2380,s3=http://10.0.0.3:2380'
  const etcds = [1, 2].flatMap((index) => {
    const settings = { 'initial-cluster': initial, 'initial-advertise-peer-urls': `http://10.0.0.${index}:2380` }
    return unmanagedMember(index, settings, { ids: { clusterId: 'c', memberId: `m${index}` } }).etcd ?? []
  })
  expect(presumedMembers(etcds)).toMatchObject({
    clusterId: 'c',
    members: [
      { id: 'm1', name: 's1' },
      { id: 'm2', name: 's2', peerUrls: ['http://10.0.0.2:2380'] },
      { id: '', name: 's3' },
    ],
  })
})
