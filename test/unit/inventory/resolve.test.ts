import { describe, expect, test } from 'vitest'

import type { SshTarget } from '#inventory/model.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import type { Surroundings } from '#inventory/ssh.ts'
import { usualRelease } from '../../lab/releases/versions.ts'
import { minimal, resolved, withNode } from './samples.ts'

const second = (node: Record<string, unknown>, parts: Record<string, unknown> = {}) => {
  const found = resolved(withNode(node, parts)).nodes.find(({ name }) => name === 'node2')
  if (found === undefined) throw new Error('no node2')
  return found
}
const ssh = (options: Record<string, unknown>, around: Partial<Surroundings> = {}): SshTarget => {
  const [node] = resolved(minimal({ ssh: options, nodes: { node1: { address: '10.0.0.1' } } }), around).nodes
  if (node === undefined) throw new Error('no node')
  return node.ssh
}

test('the smallest inventory gets every default', () => {
  const cluster = resolved(minimal())
  expect(cluster).toMatchObject({
    name: 'prod',
    version: usualRelease,
    binaries: { kind: 'official' },
    tls: {
      mode: 'mutual',
      key: 'ecdsa-p256',
      subject: {},
      sans: [],
      certificates: 'each',
      leafDays: 3650,
      caYears: 20,
      clients: {},
    },
    paths: { bin: '/opt/etcd/bin', config: '/etc/etcd', data: '/var/lib/etcd' },
    service: { name: 'etcd', user: 'etcd', group: 'etcd', adminGroup: 'etcd-admin', dropIn: [] },
    pki: { dir: '/home/ana/prod/pki' },
    concurrency: 10,
    timeouts: { connectMs: 20_000, commandMs: 120_000, startMs: 300_000 },
    file: '/home/ana/prod/inventory.ts',
    warnings: [],
  })
  expect(cluster.paths).not.toHaveProperty('wal')
  expect(cluster.nodes.map(({ name }) => name)).toEqual(['node1', 'node2', 'node3'])
})

describe('endpoints', () => {
  test('an address is used to listen, to connect and to advertise', () => {
    expect(second({ address: '10.0.0.2' })).toMatchObject({
      peer: { address: '10.0.0.2', port: 2380, listen: '10.0.0.2' },
      client: { address: '10.0.0.2', port: 2379, listen: '10.0.0.2', advertise: ['10.0.0.2'] },
    })
  })

  test('with a DNS name, the member listens on all addresses', () => {
    expect(second({ address: 'Node2.example.com' })).toMatchObject({
      peer: { address: 'node2.example.com', listen: '0.0.0.0' },
      client: { address: 'node2.example.com', listen: '0.0.0.0', advertise: ['node2.example.com'] },
    })
  })

  test('peers and clients can use different networks, and clients a DNS name', () => {
    const peer = { address: '192.168.1.2', port: 12380 }
    const client = { address: 'FD00:0::2', port: 12379, listen: '::', advertise: 'etcd2.example.com' }
    expect(second({ peer, client })).toMatchObject({
      peer: { address: '192.168.1.2', port: 12380, listen: '192.168.1.2' },
      client: { address: 'fd00::2', port: 12379, listen: '::', advertise: ['etcd2.example.com'] },
      ssh: { host: 'fd00::2' },
    })
  })
})

describe('ssh', () => {
  test('missing options have the defaults of OpenSSH and are marked as defaults', () => {
    const there = ['/home/ana/.ssh/id_rsa', '/home/ana/.ssh/config']
    const target = ssh(
      {},
      {
        env: { SSH_AUTH_SOCK: '/run/agent' },
        exists: (path) => there.includes(path),
      },
    )
    expect(target).toEqual({
      transport: 'ssh2',
      host: '10.0.0.1',
      port: 22,
      user: 'ana',
      key: ['/home/ana/.ssh/id_rsa'],
      agent: 'SSH_AUTH_SOCK',
      jump: [],
      config: '/home/ana/.ssh/config',
      knownHosts: ['/home/ana/.ssh/known_hosts', '/etc/ssh/ssh_known_hosts'],
      sudo: {},
      defaulted: ['host', 'port', 'user', 'key', 'agent', 'jump', 'config', 'knownHosts'],
    })
  })

  test('each option of a node overrides the common one', () => {
    const node = second(
      { address: '10.0.0.2', ssh: { port: 2222, timeouts: { connect: '5s' } } },
      { ssh: { user: 'deploy', port: 22, key: ['./id', '/keys/id'], timeouts: { connect: 1000, command: '1m30s' } } },
    )
    expect(node.ssh).toMatchObject({ user: 'deploy', port: 2222, key: ['/home/ana/prod/id', '/keys/id'] })
    expect(node.timeouts).toEqual({ connectMs: 5000, commandMs: 90_000, startMs: 300_000 })
  })

  test.each<[string, Record<string, unknown>, SshTarget['sudo']]>([
    ['not for root', { user: 'root' }, false],
    ['for other users', { user: 'deploy' }, {}],
    ['for root if the inventory sets it', { user: 'root', sudo: true }, {}],
    ['not if the inventory forbids it', { user: 'deploy', sudo: false }, false],
    [
      'with a password',
      { user: 'ops', sudo: { password: 'prompt' } },
      { password: { from: 'prompt', label: 'sudo password of ops' } },
    ],
  ])('sudo: %s', (_, options, sudo) => {
    expect(ssh(options).sudo).toEqual(sudo)
  })

  test('secrets are not read', () => {
    expect(ssh({ password: { env: 'PW' }, passphrase: { file: '~/.pass' } })).toMatchObject({
      password: { from: 'env', name: 'PW' },
      passphrase: { from: 'file', path: '/home/ana/.pass' },
    })
  })

  test('a common secret is asked for once, and the secret of a node separately', () => {
    const all = { user: 'ops', password: 'prompt' }
    const nodes = {
      a: { address: '10.0.0.1' },
      b: { address: '10.0.0.2' },
      c: { address: '10.0.0.3', ssh: { password: 'prompt' } },
    }
    const labels = resolved(minimal({ nodes, ssh: all })).nodes.map(({ ssh: { password } }) => password)
    expect(labels).toEqual([
      { from: 'prompt', label: 'SSH password of ops' },
      { from: 'prompt', label: 'SSH password of ops' },
      { from: 'prompt', label: 'SSH password of ops on c' },
    ])
  })

  test.each<[string, unknown, Partial<SshTarget>[]]>([
    ['a host', 'bastion', [{ host: 'bastion', port: 22, user: 'deploy' }]],
    ['with user and port', 'hop@bastion:2222', [{ host: 'bastion', port: 2222, user: 'hop' }]],
    ['IPv6', '[fd00::1]:2222', [{ host: 'fd00::1', port: 2222 }]],
    ['IPv6 without a port', 'hop@fd00::1', [{ host: 'fd00::1', port: 22, user: 'hop' }]],
    ['a record', { host: 'bastion', key: '~/hop' }, [{ host: 'bastion', user: 'deploy', key: ['/home/ana/hop'] }]],
    ['several', ['one', { host: 'two', port: 23 }], [{ host: 'one' }, { host: 'two', port: 23 }]],
    ['none', false, []],
  ])('jump: %s', (_, jump, targets) => {
    expect(ssh({ user: 'deploy', key: '/keys/id', jump }).jump).toMatchObject(targets)
  })

  test('a jump host inherits key, user and host keys from the host behind it, but not its password or sudo', () => {
    const behind = {
      user: 'ops',
      key: '/keys/id',
      knownHosts: '/keys/known_hosts',
      password: { env: 'PW' },
      sudo: true,
      jump: 'bastion:2222',
    }
    const [jump] = ssh(behind).jump
    expect(jump).toMatchObject({ user: 'ops', key: ['/keys/id'], knownHosts: ['/keys/known_hosts'], sudo: false })
    expect(jump).not.toHaveProperty('password')
    // OpenSSH's configuration for the bastion overrides inherited options.
    expect(jump?.defaulted).toEqual(['user', 'key', 'agent', 'jump', 'config', 'knownHosts'])
    expect(jump?.inherited).toEqual(['user', 'key', 'knownHosts'])
    const [other] = ssh({ ...behind, config: false, jump: { host: 'bastion', user: 'gate' } }).jump
    expect(other).toMatchObject({ user: 'gate', config: false, inherited: ['key', 'knownHosts'] })
    expect(other?.defaulted).not.toContain('config')
  })

  test('a node can disable the common jump host', () => {
    const node = second({ address: '10.0.0.2', ssh: { jump: false } }, { ssh: { jump: 'bastion' } })
    expect(node.ssh.jump).toEqual([])
    expect(node.ssh.defaulted).not.toContain('jump')
  })
})

describe('binaries', () => {
  const sha256 = 'AB'.repeat(32)
  test.each<[unknown, unknown]>([
    ['official', { kind: 'official' }],
    [{ mirror: 'https://a/v{version}/{file}' }, { kind: 'mirror', url: 'https://a/v{version}/{file}' }],
    [
      { file: './x.tar.gz', sha256 },
      { kind: 'file', path: '/home/ana/prod/x.tar.gz', sha256: sha256.toLowerCase() },
    ],
    [{ folder: '~/etcd' }, { kind: 'folder', path: '/home/ana/etcd' }],
    [{ installed: '/usr/bin/' }, { kind: 'installed', path: '/usr/bin' }],
    [
      { amd64: 'official', arm64: { folder: '/a' } },
      { amd64: { kind: 'official' }, arm64: { kind: 'folder', path: '/a' } },
    ],
  ])('%j', (binaries, source) => {
    expect(resolved(minimal({ binaries })).binaries).toEqual(source)
  })

  test('installed binaries run from their own directory', () => {
    expect(resolved(minimal({ binaries: { installed: '/usr/bin' } })).paths.bin).toBe('/usr/bin')
  })
})

describe('paths', () => {
  test.each<[string, Record<string, string> | undefined, object]>([
    ['none', undefined, { data: '/srv/etcd', wal: '/srv/wal' }],
    ['data', { data: '/var/lib/etcd/infra1/' }, { data: '/var/lib/etcd/infra1', wal: '/srv/wal' }],
    ['both', { data: '/data', wal: '/log' }, { data: '/data', wal: '/log' }],
  ])('of a node override those of the cluster: %s', (_, own, expected) => {
    const paths = { data: '/srv/etcd', wal: '/srv/wal' }
    const of = resolved(withNode({ address: '10.0.0.2', ...(own && { paths: own }) }, { paths }))
    const common = { bin: '/opt/etcd/bin', config: '/etc/etcd', ...paths }
    const second = clusterOn(of, 'node2')
    expect(second.paths).toEqual({ ...common, ...expected })
    expect(clusterOn(second, 'node1').paths).toEqual(common)
    // A removed node is no longer in the cluster.
    expect(clusterOn(second, 'node9').paths).toEqual(second.paths)
  })

  test.each(['/opt/etcd', '/usr/local/etcd'])('everything is below %s', (paths) => {
    expect(resolved(minimal({ paths })).paths).toEqual({
      bin: `${paths}/bin`,
      config: `${paths}/config`,
      data: `${paths}/data`,
    })
  })

  test('everything is below one directory, except binaries that are installed elsewhere', () => {
    const { paths } = resolved(minimal({ paths: '/opt/etcd', binaries: { installed: '/usr/bin' } }))
    expect(paths).toMatchObject({ bin: '/usr/bin', data: '/opt/etcd/data' })
  })
})

test('settings have etcd’s own form, and those of a node override the common ones', () => {
  const settings = { 'quota-backend-bytes': '8GiB', 'heartbeat-interval': '150ms', 'election-timeout': '1500ms' }
  const node = second({ address: '10.0.0.2', settings: { 'quota-backend-bytes': 1_000_000 } }, { settings })
  expect(node.settings).toEqual({
    'quota-backend-bytes': '1000000',
    'heartbeat-interval': '150',
    'election-timeout': '1500',
  })
})

test('every key of the inventory has an effect', () => {
  const tls = {
    mode: 'server',
    key: 'rsa-3072',
    subject: { organization: 'Example', country: 'DE' },
    sans: ['*.Example.com', 'FD00:0::9'],
    certificates: 'shared',
    leafDays: 90,
    caYears: 5,
    clients: { app: { cn: 'app', days: 30, organization: 'apps' } },
  }
  const said = {
    paths: { bin: '/srv/etcd/bin', config: '/srv/etcd/conf', data: '/srv/etcd/data/', wal: '/wal/etcd' },
    service: {
      name: 'etcd-main',
      user: 'etcdu',
      group: 'etcdg',
      adminGroup: 'ops',
      gomaxprocs: 4,
      dropIn: ['CPUWeight=500'],
    },
  }
  expect(
    resolved(
      minimal({
        ...said,
        tls: { ...tls, pki: { dir: '~/ca', passphrase: { file: 'ca.pass' } } },
        ssh: { concurrency: 2 },
      }),
    ),
  ).toMatchObject({
    tls: { ...tls, sans: ['*.example.com', 'fd00::9'] },
    pki: { dir: '/home/ana/ca', passphrase: { from: 'file', path: '/home/ana/prod/ca.pass' } },
    paths: { ...said.paths, data: '/srv/etcd/data' },
    service: said.service,
    concurrency: 2,
  })
})

test('a signer is asked for 365 days, unless the inventory sets leafDays', () => {
  const signer = { ca: 'ca.pem' }
  const daysOf = (tls: object): number => resolved(minimal({ tls })).tls.leafDays
  expect([daysOf({ signer }), daysOf({ signer, leafDays: 3650 })]).toEqual([365, 3650])
})
