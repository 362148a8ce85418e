import { expect, test } from 'vitest'

import type { ContactedHost } from '#features/adoption/survey/reach-hosts.ts'
import { surveyCluster, type ClusterSurveyContext } from '#features/adoption/survey/survey.ts'
import { connectedTo } from '../../session/sample-session.ts'
import { unmanagedMember } from './samples.ts'

function reachedAt(address: string): [string, ContactedHost] {
  const etcd = unmanagedMember(1, {}, { ids: { clusterId: 'c1', memberId: 'a1' } }).etcd ?? expect.fail()
  const members = [{ ID: 0xa1, name: 's1', peerURLs: ['http://10.0.0.1:2380'], clientURLs: [] }]
  const list = JSON.stringify({ header: { cluster_id: 0xc1, member_id: 0xa1, raft_term: 2 }, members })
  const answers = () => Promise.resolve(new Map([['members', list]]))
  return [address, { connection: connectedTo(address)[1], etcds: [{ etcd, answers }] }]
}

test.each([
  [{}, 'db1'],
  [{ s1: '10.0.0.1' }, '10.0.0.1'],
])('a member at two addresses is one member, and with --nodes %j SSH uses %s', async (places, address) => {
  const hosts = new Map(['db1', '10.0.0.1'].map(reachedAt))
  const about: Partial<ClusterSurveyContext> = { places: new Map(Object.entries<string>(places)) }
  expect(await surveyCluster(hosts, ['db1'], about as ClusterSurveyContext)).toMatchObject({
    members: [{ address }],
    besides: [],
    isPresumed: false,
  })
})
