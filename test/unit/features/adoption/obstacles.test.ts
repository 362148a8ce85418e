import { expect, test } from 'vitest'

import { DeployError } from '#base/errors.ts'
import { expiredPeers } from '#features/adoption/obstacles/expired-peers.ts'
import { obstaclesTo } from '#features/adoption/obstacles/obstacles.ts'
import type { ClusterSurvey, SurveyedMember } from '#features/adoption/survey/survey.ts'
import { newCa, started, tlsFiles, usualFlags } from './compared.ts'
import { unmanagedMember, survey } from './samples.ts'

function messages(of: ClusterSurvey): string[] {
  return obstaclesTo(of, new Date('2026-12-23T00:00:00Z')).map(({ message }) => message)
}

test('a cluster as guides leave it has none', () => {
  expect(messages(survey(unmanagedMember(1), unmanagedMember(2), unmanagedMember(3)))).toEqual([])
})

test.each<[RegExp, SurveyedMember]>([
  [/in a container/, unmanagedMember(1, {}, { starter: { kind: 'container' } })],
  [/its data was deleted/, unmanagedMember(1, {}, { isDeleted: true, data: undefined })],
  [/does not have its data directory/, unmanagedMember(1, {}, { data: undefined })],
  [/ports 2379 and 4001/, unmanagedMember(1, { 'listen-client-urls': 'http://10.0.0.1:2379,http://10.0.0.1:4001' })],
  [/auto-tls/, unmanagedMember(1, { 'auto-tls': 'true', 'listen-client-urls': 'https://10.0.0.1:2379' })],
  [/TLS only for its peers/, unmanagedMember(1, { 'listen-peer-urls': 'https://10.0.0.1:2380' })],
  [/certificates cannot be read/, unmanagedMember(1, { 'listen-peer-urls': 'https:', 'listen-client-urls': 'https:' })],
  [/force-new-cluster/, unmanagedMember(1, { 'force-new-cluster': 'true' })],
  [/its host is not known/, { ...unmanagedMember(1), etcd: undefined }],
])('names the obstacle: %s', (expected, member) => {
  expect(messages(survey(member, unmanagedMember(2)))).toEqual([expect.stringMatching(expected)])
})

test('members of two releases must finish their upgrade first', () => {
  expect(messages(survey(unmanagedMember(1), unmanagedMember(2, {}, { version: '3.6.18' })))).toEqual([
    'the members run 3.5.21 and 3.6.18',
  ])
})

test('keys of the v2 API prevent etcd 3.6 from starting, but not 3.5', () => {
  const [old, current] = [survey(unmanagedMember(1)), survey(unmanagedMember(1, {}, { version: '3.6.18' }))]
  expect(messages({ ...old, v2Keys: ['/a'] })).toEqual([])
  expect(messages({ ...current, v2Keys: ['/a'] })).toHaveLength(1)
})

test.each([
  [new DeployError({ code: 'ssh-name-unknown', message: '' }), 'is not known', false],
  [new DeployError({ code: 'ssh-login-failed', message: '' }), 'could not be read', false],
  [new DeployError({ code: 'ssh-unreachable', message: '' }), 'does not answer', true],
])('the advice for an unread host works beside the new inventory: %#', (error, message, mayBeLost) => {
  const [obstacle] = obstaclesTo(
    survey({ ...unmanagedMember(1), etcd: undefined, error }, unmanagedMember(2)),
    new Date(),
  )
  expect(obstacle?.message).toContain(message)
  expect(obstacle?.next).toContain('delete the new inventory, and run adopt again with --nodes s1=ADDRESS')
  expect(obstacle?.next.includes('member remove')).toBe(mayBeLost)
})

test.each([
  [29, { memberCount: 3 }, 0],
  [31, { memberCount: 3 }, 1],
  [31, { memberCount: 1 }, 0],
  [31, { memberCount: 3, renewed: 's1' }, 0],
  [31, { memberCount: 3, renewed: 's2' }, 1],
])('after %i days and with %j, a peer certificate for 30 days gives %i obstacles', async (days, conversion, count) => {
  const files = await tlsFiles(await newCa('found'), ['10.0.0.1'])
  const { etcd = expect.fail() } = await started(1, usualFlags(1, 'https'), files)
  expect(expiredPeers(new Map([['s1', etcd]]), conversion, new Date(Date.now() + days * 86_400_000))).toHaveLength(
    count,
  )
})
