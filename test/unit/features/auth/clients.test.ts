import { expect, test } from 'vitest'

import { clientRequest } from '#desired/client-certificate.ts'
import { clientLogin } from '#features/auth/api.ts'
import { lockedOut } from '#features/auth/switch/locked-out.ts'
import { clientSettings } from '#features/clients/endpoints/client-settings.ts'
import type { AuthOptions } from '#inventory/define.ts'
import { cluster } from '../../observe/samples.ts'
import { authOf } from './samples.ts'

const password = { env: 'X' }
const auth = {
  root: { password },
  roles: { db: { readWrite: ['/service/db/'] }, all: { readWrite: [''] } },
  users: { db: { roles: ['db'], password }, kube: { roles: ['root'] }, weak: { roles: ['all'] }, idle: { roles: [] } },
} satisfies AuthOptions

test.each([
  ['db', undefined, 'mutual', undefined],
  ['db', 'db', 'mutual', 'needs cn: false'],
  ['db', 'db', 'server', undefined],
  ['apiserver', 'kube', 'mutual', undefined],
  ['apiserver', 'kube', 'server', 'has no user'],
  ['apiserver', 'other', 'mutual', 'auth.users lacks other'],
  ['kube', undefined, 'mutual', 'has no user'],
  ['d', undefined, 'mutual', 'has no user'],
  ['app', 'idle', 'mutual', 'has no role'],
  ['app', 'by-hand', 'mutual', undefined],
])('auth enable on the client %s with the common name %s and tls.mode %s: %s', (name, cn, mode, line) => {
  const lines = lockedOut(cluster({ tls: { mode } }), authOf(auth), [{ name, cn }], ['by-hand'])
  expect(lines).toEqual(line === undefined ? [] : [expect.stringContaining(line)])
})

test.each(['app2', 'app-new'])('the user %s counts as the login of the client app', (user) => {
  const replaced = authOf({ ...auth, users: { [user]: { roles: ['db'], password } } })
  expect(lockedOut(cluster({ tls: { mode: 'mutual' } }), replaced, [{ name: 'app', cn: undefined }], [])).toEqual([])
})

test.each([
  ['patroni', undefined, 'mutual', 'db', undefined],
  ['patroni', 'db', 'mutual', 'db', 'tls.clients.client.cn to false'],
  ['kube-apiserver', 'kube', 'mutual', 'kube', undefined],
  ['kube-apiserver', 'weak', 'mutual', 'weak', 'cannot compact'],
  ['kubeadm', 'other', 'mutual', 'other', "with roles: ['root']"],
  ['k3s', 'kube', 'server', undefined, 'only by its certificate'],
  ['milvus', 'weak', 'mutual', 'weak', undefined],
  ['etcdctl', undefined, 'server', 'root', undefined],
] as const)(
  'endpoints for %s with the common name %s and tls.mode %s: user %s, lacks %s',
  (program, cn, mode, user, lack) => {
    const login = clientLogin(cluster({ auth, tls: { mode } }), { program, name: 'client', cn, user: undefined })
    expect([login?.user, login?.lacks]).toEqual([user, lack === undefined ? [] : [expect.stringContaining(lack)]])
  },
)

test.each([
  ['patroni', '  username: db\n  password: PASSWORD\n'],
  ['apisix', '    user: db\n    password: PASSWORD\n'],
  ['milvus', '  auth:\n    enabled: true\n    userName: db\n    password: PASSWORD\n'],
  ['etcdctl', 'export ETCDCTL_USER=db\n# '],
] as const)('the settings of %s have the user and the placeholder', (program, text) => {
  expect(
    clientSettings(program, { endpoints: ['http://a:2379'], user: 'db', password: 'PASSWORD' }, '3.6.18'),
  ).toContain(text)
})

test('a certificate without a common name still has a subject', () => {
  const of = cluster({ tls: { clients: { db: { cn: false } } } })
  const request = clientRequest(of, 'db', {}, { before: undefined, notBefore: new Date() })
  expect([request.cn, request.subject]).toEqual([undefined, { organizationalUnit: 'db' }])
})

test.each([
  ['apisix', '3.6.18', ['/service/'], ['keeps its keys in /apisix/', "read for '/apisix'"]],
  ['apisix', '3.6.18', ['/apisix/'], ["read for '/apisix'"]],
  ['apisix', '3.6.18', ['/apisix'], []],
  ['milvus', '3.6.18', ['by-dev/'], ["readWrite for 'woodpecker/'"]],
  ['milvus', '3.6.18', ['by-dev/meta/', 'woodpecker/'], ["readWrite for 'by-dev/'"]],
  ['milvus', '3.6.18', ['by-dev/', 'woodpecker/'], []],
  ['cilium', '3.4.44', ['cilium/'], ['role root']],
  ['cilium', '3.5.27', ['cilium/'], []],
  ['cilium', '3.5.31', ['cilium/'], ['role root']],
  ['cilium', '3.5.32', ['cilium/'], []],
  ['cilium', '3.6.0', ['cilium/'], ['role root']],
  ['cilium', '3.6.12', ['cilium/'], []],
  ['cilium', '3.7.0', ['cilium/'], []],
] as const)('%s on etcd %s with readWrite for %j lacks %j', (program, version, readWrite, lacks) => {
  const own = { root: { password }, roles: { app: { readWrite } }, users: { app: { roles: ['app'], password } } }
  const login = clientLogin(cluster({ version, auth: own }), { program, name: 'app', cn: undefined, user: undefined })
  expect(login?.lacks).toEqual(lacks.map((text) => expect.stringContaining(text)))
})

test('once authentication is on, only a program that uses the JSON gateway is warned of it', () => {
  const users = authOf({ ...auth, users: { ...auth.users, traefik: { roles: ['all'], password } } })
  const clients = ['db', 'traefik'].map((name) => ({ name, cn: name }))
  expect(lockedOut(cluster({ tls: { mode: 'mutual' } }), users, clients, [], true)).toEqual([
    expect.stringMatching(/^db cannot/),
  ])
})
