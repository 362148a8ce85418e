import { expect, test } from 'vitest'

import { DeployError } from '#base/errors.ts'
import { Secret } from '#base/secret.ts'
import { authRequest } from '#etcd/kv/auth-changes.ts'
import { encodeProtobuf } from '#etcd/kv/protobuf.ts'
import { checkNodeIsNoUser, memberUserProblems } from '#features/auth/member-users.ts'
import { declaredPassword } from '#login/passwords.ts'
import { minimal, resolved } from '../../inventory/samples.ts'

const cluster = (parts: Record<string, unknown>) => resolved(minimal(parts))
const root = { password: { env: 'X' } }
const auth = { root, users: { node2: { roles: [] }, prod: { roles: [] }, peer: { roles: [] } } }
const all = 'node1, node2, node3'

test.each<[string, Record<string, unknown>, string[]]>([
  ['a user like a node', { auth }, ['node2']],
  ['a user like the cluster', { auth, tls: { certificates: 'shared' } }, [all]],
  ['a user like the peers', { auth, settings: { 'peer-cert-allowed-cn': 'peer' } }, [all, 'node2']],
  ['a node named root', { auth: {}, nodes: { root: { address: '10.0.0.1' } } }, ['root']],
  ['a cluster named root', { auth: {}, cluster: 'root', tls: { certificates: 'shared' } }, [all]],
  ['other names', { auth: { users: { db: { roles: [] } } }, cluster: 'root' }, []],
  ['no login by certificate', { auth, tls: { mode: 'server' } }, []],
])('members that act as a user: %s', (_, parts, hosts) => {
  const errors = memberUserProblems(cluster(parts)).map(({ error }) => error)
  expect(errors).toMatchObject(hosts.map((host) => ({ host, code: 'member-is-user', exitCode: 3 })))
})

test('a user that only etcd has counts too, and only the node with that name cannot be added', () => {
  expect(memberUserProblems(cluster({ auth: {} }), undefined, ['node3'])).toMatchObject([{ error: { host: 'node3' } }])
  expect(['node1', 'node2'].map((name) => checkNodeIsNoUser(cluster({ auth }), name).length)).toEqual([0, 1])
})

test('a new user has a password, and the options without which etcd 3.4.0 drops it', () => {
  const request = authRequest({ method: 'UserAdd', name: 'a:b', password: new Secret('pw') })
  expect(encodeProtobuf(request).toString('latin1')).toBe('\n\u0003a:b\u0012\u0002pw\u001A\u0000')
})

test.each(['', ' ', ' \nsecond line'])('the hosts do not get %j as the password of root', async (password) => {
  const sources = { cluster: cluster({ auth }), signal: new AbortController().signal }
  const file = await declaredPassword({ ...sources, reveal: () => Promise.resolve(new Secret(password)) })
  expect(file).toBeInstanceOf(DeployError)
})
