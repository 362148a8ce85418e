import { expect, test } from 'vitest'

import { etcdAuthProblems } from '#preflight/etcd-auth.ts'
import { coded } from '../../facts.ts'
import { cluster, endpoint, etcd, host } from '../observe/samples.ts'

const refusing = { healthy: false, refusesReads: true, trouble: 'etcdserver: user name is empty' }

test.each([
  ['server', refusing],
  ['off', refusing],
  ['off', { ...refusing, status: undefined, members: undefined }],
])('reports auth if there is no client certificate: tls.mode %s', (mode, parts) => {
  const of = cluster({ tls: { mode } })
  const hosts = new Map([['node1', host(of, 'node1', { etcd: etcd(of, 'node1', parts) })]])
  const [problem, ...more] = etcdAuthProblems(of, { hosts })
  expect(problem?.error).toMatchObject({
    ...coded('auth-without-certificate', 'tls.mode', mode),
    exitCode: 1,
    answered: 'etcdserver: user name is empty',
  })
  expect(more).toEqual([])
})

test('does not blame auth with mutual TLS, which has a client certificate', () => {
  const of = cluster({ tls: { mode: 'mutual' } })
  const hosts = new Map([['node1', host(of, 'node1', { etcd: etcd(of, 'node1', refusing) })]])
  expect(etcdAuthProblems(of, { hosts })).toEqual([])
})

test.each([
  ['the member has an alarm', { ...refusing, status: endpoint('node1', { errors: ['memberID:161 alarm:CORRUPT'] }) }],
  ['the member answers without quorum', { healthy: false, refusesReads: false }],
  ['the member is healthy', {}],
])('does not blame auth if %s', (_, parts) => {
  const of = cluster()
  const hosts = new Map([['node1', host(of, 'node1', { etcd: etcd(of, 'node1', parts) })]])
  expect(etcdAuthProblems(of, { hosts })).toEqual([])
})
