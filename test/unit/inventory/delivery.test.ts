import { expect, test } from 'vitest'

import { minimal, refusals, resolved } from './samples.ts'

const client = (keys: object) => ({ cn: 'app', deliver: { to: ['db1'], directory: '/etc/app', ...keys } })

test('machines get the SSH settings of the inventory, of their node, or their own', () => {
  const to = ['node2', 'db1', 'ops@[fd00::1]:2222', { host: 'db2', user: 'root', timeouts: { connect: '3s' } }]
  const { deliveries = [], tls } = resolved(
    minimal({ ssh: { user: 'deploy' }, tls: { clients: { app: client({ to }) } } }),
  )
  expect(
    deliveries.map(({ machine: { name, ssh, timeouts } }) => [name, ssh.user, ssh.host, ssh.port, timeouts.connectMs]),
  ).toEqual([
    ['node2', 'deploy', '10.0.0.2', 22, 20_000],
    ['db1', 'deploy', 'db1', 22, 20_000],
    ['ops@[fd00::1]:2222', 'ops', 'fd00::1', 2222, 20_000],
    ['root@db2', 'root', 'db2', 22, 3000],
  ])
  expect(tls.clients).toEqual({ app: { cn: 'app' } })
})

test.each<[object, string]>([
  [{ app: client({ to: ['db1,db2'] }) }, 'an entry of its own'],
  [{ app: client({ to: ['db1', { host: 'db1' }] }) }, 'db1 is listed twice'],
  [{ app: client({ to: [{ user: 'ops' }] }) }, 'host'],
  [{ app: client({ to: [{ host: 'node1', sudo: false }] }) }, 'node1 is a node'],
  [{ app: client({ to: [{ host: 'db1', transport: 'openssh', password: 'prompt' }] }) }, 'installed ssh'],
  [{ app: client({}), job: client({ to: [{ host: 'db1', jump: 'gate' }] }) }, 'other SSH settings in tls.clients.app'],
  [{ app: client({ directory: 'etc' }) }, 'is not absolute'],
  [{ app: client({ to: ['node1', 'node2'], directory: '/etc/etcd/tls' }) }, '/etc/etcd belongs to the member'],
  [{ app: client({ to: ['node1'], directory: '/etc/etcd-admin' }) }, '/etc/etcd-admin belongs to the member'],
  [{ app: client({ owner: 'a:b' }) }, 'not a valid user'],
  [{ app: client({ reloadWith: [] }) }, 'each argument'],
  [{ app: client({ reloadWith: ['systemctl reload app'] }) }, 'each argument'],
  [{ ca: client({}) }, 'would replace ca.crt'],
])('%j is refused', (clients, reason) => {
  expect(refusals(minimal({ tls: { clients } }))).toEqual([expect.stringContaining(reason)])
})
