import { describe, expect, test } from 'vitest'

import { differenceLines } from '#features/adoption/differences/difference-lines.ts'
import { obstaclesTo } from '#features/adoption/obstacles/obstacles.ts'
import type { UnmanagedProcess } from '#found/processes.ts'
import { makeCrl } from '#pki/revocation/crl.ts'
import { compared, newCa, started, tlsFiles, usualFlags } from './compared.ts'
import { unmanagedMember, survey } from './samples.ts'

type Flags = Record<string, string>
type Parts = Partial<UnmanagedProcess>

const [ca, otherCa] = await Promise.all([newCa('found'), newCa('other')])
const files = await tlsFiles(ca, ['10.0.0.1', '127.0.0.1'])
const trusted = { 'trusted-ca-file': '/ssl/ca.crt' }
const plain = async (flags: Flags, parts?: Parts) =>
  compared(await started(1, { ...usualFlags(1, 'http'), ...flags }, parts))
const secured = async (flags: Flags, parts?: Parts) =>
  compared(await started(1, { ...usualFlags(1, 'https'), ...flags }, { ...files, ...parts }))
const nothing = { differences: [], obstacles: [] }
const inFile = (more: string): string =>
  `${Object.entries(usualFlags(1, 'http'))
    .map((pair) => pair.join(': '))
    .join('\n')}\n${more}`
const securedFile = (client: string, peer: string): string => {
  const section = 'cert-file: /ssl/etcd.crt, key-file: /ssl/etcd.key, trusted-ca-file: /ssl/ca.crt'
  const sections = `client-transport-security: { ${section}, ${client} }\npeer-transport-security: { ${section}, ${peer} }`
  return inFile(sections).replaceAll('http:', 'https:')
}

describe('converts with no difference', () => {
  test('an etcd without flags, which stays on loopback', async () => {
    const member = await started(1, { 'data-dir': '/var/lib/etcd' })
    const { cluster, differences } = compared(member)
    expect(differences.map(({ subject }) => subject)).toEqual(['name'])
    expect(cluster.nodes[0]).toMatchObject({ peer: { listen: '127.0.0.1' }, client: { listen: '127.0.0.1' } })
  })

  test.each<[string, object]>([
    ['http://10.0.0.1:2379,http://192.168.0.1:2379', { listen: ['10.0.0.1', '192.168.0.1'], loopback: false }],
    ['http://localhost:2379,http://10.0.0.1:2379,http://[::1]:2379', { listen: ['10.0.0.1', '127.0.0.1', '::1'] }],
    ['http://10.0.0.1:2379', { loopback: false }],
    ['http://0.0.0.0:2379', { listen: '0.0.0.0' }],
    ['http://localhost:2379', { listen: '127.0.0.1' }],
  ])('the listeners %s', async (urls, client) => {
    const { raw, ...result } = await plain({ 'listen-client-urls': urls })
    expect(result).toMatchObject(nothing)
    expect(raw['nodes']).toEqual({ s1: { address: '10.0.0.1', client } })
  })

  test('http on loopback beside https', async () => {
    const result = await secured({ 'listen-client-urls': 'https://10.0.0.1:2379,http://127.0.0.1:2379' })
    expect(result).toMatchObject({ ...nothing, raw: { nodes: { s1: { client: { loopback: 'http' } } } } })
  })

  test.each<[string, Flags, object | undefined]>([
    ['3.5.21', trusted, { clientCertAuth: false }],
    ['3.5.21', { ...trusted, 'client-cert-auth': 'true' }, undefined],
    ['3.5.21', {}, { mode: 'server' }],
    ['3.3.25', trusted, { mode: 'server' }],
    ['3.3.25', { 'ca-file': '/ssl/ca.crt' }, { clientCertAuth: false }],
  ])('the clients that %s admits with %o', async (version, flags, tls) => {
    const result = await secured(flags, { version })
    expect(result).toMatchObject(nothing)
    expect(result.raw['tls']).toEqual(tls)
  })

  test('the v2 API that is turned off in 3.3', async () => {
    const result = await plain({ 'enable-v2': 'false' }, { version: '3.3.25' })
    expect(result).toMatchObject({ ...nothing, raw: { settings: { 'enable-v2': false } } })
  })

  test('a revocation list', async () => {
    const now = new Date()
    const revoked = [{ serial: '1A2B', revokedAt: now, reason: 'unspecified' as const }]
    const list = await makeCrl(ca, { revoked, thisUpdate: now, nextUpdate: now, number: 1 })
    const revocationLists = [{ path: '/ssl/crl', base64: Buffer.from(list).toString('base64') }]
    const result = await secured({ ...trusted, 'client-crl-file': '/ssl/crl' }, { revocationLists })
    expect(result).toMatchObject({ ...nothing, raw: { tls: { revoked: ['1A2B'] } } })
  })

  test('allowed names in a configuration file', async () => {
    const config = securedFile('allowed-hostname: [app.corp]', 'allowed-cn: [etcd]')
    const result = compared(await started(1, {}, { ...files, config }))
    const settings = { 'client-cert-allowed-hostname': 'app.corp', 'peer-cert-allowed-cn': 'etcd' }
    expect(result).toMatchObject({ ...nothing, raw: { settings } })
  })

  test('certificates with DNS names only, and the name of a load balancer', async () => {
    const named = {
      'initial-advertise-peer-urls': 'https://a.db.corp:2380',
      'advertise-client-urls': 'https://a.db.corp:2379',
    }
    const result = await secured(named, await tlsFiles(ca, ['a.db.corp', 'etcd.corp']))
    expect(result).toMatchObject({ ...nothing, raw: { tls: { ipAddresses: false, sans: ['etcd.corp'] } } })
  })

  test('a configuration file that Windows has saved', async () => {
    const config = `\uFEFF${inFile('max-wals: 9\n').replaceAll('\n', '\r\n')}`
    const result = compared(await started(1, {}, { config }))
    expect(result).toMatchObject({ ...nothing, raw: { settings: { 'max-wals': 9 }, nodes: { s1: {} } } })
  })

  test('an account that other programs share, whose shared memory must outlive the unit', async () => {
    const service = { user: 'postgres', dropIn: ['RemoveIPC=no'] }
    expect(await plain({}, { account: 'postgres:postgres' })).toMatchObject({ ...nothing, raw: { service } })
  })

  test('the default directory of the log, written out', async () => {
    expect(await plain({ 'wal-dir': '/var/lib/etcd/member/wal/' })).toMatchObject(nothing)
  })

  test('a certificate with names only, and a peer URL on loopback', async () => {
    const urls = {
      'initial-advertise-peer-urls': 'https://127.0.0.1:2380',
      'advertise-client-urls': 'https://etcd.corp:2379',
    }
    expect(await secured(urls, await tlsFiles(ca, ['etcd.corp', '127.0.0.1']))).toMatchObject(nothing)
  })

  test('empty flags', async () => {
    expect(await plain({ 'wal-dir': '', 'cipher-suites': '', 'cert-file': '' })).toMatchObject(nothing)
  })

  test('the account and the limits of the unit', async () => {
    const result = await plain({}, { tuning: ['MemoryMax=1G', 'Environment=GOMAXPROCS=4'] })
    const service = { name: 'etcd-prod', user: 'etcd', group: 'etcd', gomaxprocs: 4, dropIn: ['MemoryMax=1G'] }
    expect(result).toMatchObject({ ...nothing, raw: { service } })
  })

  test('the defaults that only a configuration file has', async () => {
    const config = inFile('logger: zap\ngrpc-keepalive-timeout: 30000000000\nenable-pprof: yes')
    const result = compared(await started(1, {}, { config, version: '3.4.23' }))
    const settings = { 'enable-grpc-gateway': false, 'grpc-keepalive-timeout': '30s', 'enable-pprof': true }
    expect(result).toMatchObject({ ...nothing, raw: { settings } })
  })
})

describe('lists a difference', () => {
  const bundle = [{ path: '/ssl/both.crt', text: otherCa.certificate.pem + ca.certificate.pem }, ...files.certificates]
  test.each<[string, boolean, () => ReturnType<typeof plain>]>([
    ['account', false, () => plain({}, { account: 'root:root' })],
    ['account', false, () => plain({}, { isAccountTransient: true })],
    ['unsafe-no-fsync', false, () => plain({ 'unsafe-no-fsync': 'true' })],
    ['ETCD_ROOT_PASSWORD', false, () => plain({}, { environment: ['ETCD_ROOT_PASSWORD=hunter2'] })],
    ['proxy', false, () => plain({}, { proxies: ['HTTPS_PROXY'] })],
    ['configuration or CA file', true, () => plain({}, { arguments: [], config: inFile(''), configAgeS: 10, upS: 60 })],
    ['vendor-password', true, () => plain({ 'vendor-password': 'hunter2' })],
    ['advertised client URLs', true, () => plain({ 'advertise-client-urls': 'http://0.0.0.0:2379' })],
    ['client sockets', true, () => plain({ 'listen-client-urls': 'http://10.0.0.1:2379,unix:///run/etcd.sock' })],
    ['client sockets', true, () => secured({ 'listen-client-urls': 'https://10.0.0.1:2379,http://10.1.0.1:2379' })],
    ['listen-client-http-urls', true, () => plain({ 'listen-client-http-urls': 'http://10.0.0.1:2382' })],
    ['clients need', true, () => secured({ 'trusted-ca-file': '/ssl/both.crt' }, { certificates: bundle })],
    ['peers need', true, () => secured({}, { keys: ['/ssl/etcd.key'] })],
    ['peers need', true, () => secured({ 'peer-client-cert-auth': 'false' }, { version: '3.3.25' })],
    [
      'allowed names of clients',
      true,
      () => secured({}, { arguments: [], config: securedFile('allowed-cn: [app]', 'auto-tls: false') }),
    ],
    ['certificate for clients', true, () => secured({ 'advertise-client-urls': 'https://a.corp:2379' })],
    [
      'auto-compaction-retention (without auto-compaction-mode)',
      false,
      () => plain({}, { arguments: [], config: inFile('auto-compaction-retention: "1"') }),
    ],
  ])('in %s (access: %s)', async (subject, isAccess, run) => {
    const { differences, obstacles } = await run()
    expect(differences.map((each) => [each.subject, each.access !== undefined])).toEqual([[subject, isAccess]])
    expect(obstacles).toEqual([])
    const text = differenceLines(differences, 1).join('\n')
    expect(text).not.toContain('hunter2')
    expect(text.includes('--allow-access-changes')).toBe(isAccess)
  })
})

test.each<[RegExp, Flags]>([
  [/its data is in \/root\/etcd, where/, { 'data-dir': '/root/etcd' }],
  [/its data is in \/srv\/my etcd, where/, { 'data-dir': '/srv/my etcd' }],
  [/its log \(WAL\) is in \/tmp\/wal/, { 'wal-dir': '/tmp/wal' }],
  [/know it as http:\/\/0.0.0.0:2380/, { 'initial-advertise-peer-urls': 'http://0.0.0.0:2380' }],
  [/reads \/root\/a and b for auth-token/, { 'auth-token': 'jwt,pub-key=/root/a,priv-key=b,sign-method=RS256' }],
  [/a value of quota-backend-bytes/, { 'quota-backend-bytes': '-1' }],
  [/revocation list \/gone cannot be read/, { 'client-crl-file': '/gone' }],
  [/configuration file is missing/, { 'config-file': '/gone' }],
])('writes an inventory, and names the obstacle: %s', async (expected, flags) => {
  expect((await plain(flags)).obstacles.map(({ message }) => message)).toEqual([expect.stringMatching(expected)])
})

test('a private key for tokens is an obstacle if the account changes', async () => {
  const flags = { 'auth-token': 'jwt,priv-key=/etc/etcd/jwt.key,sign-method=RS256' }
  const obstaclesAs = async (account: string) => compared(await started(1, flags, { account })).obstacles
  expect(await obstaclesAs('root:root')).toMatchObject([{ message: expect.stringContaining('/etc/etcd/jwt.key') }])
  expect(await obstaclesAs('etcd:etcd')).toEqual([])
})

test.each([
  ['3.2.32', '3.3.27'],
  ['3.6.0-rc.3', '3.6.0-rc.3'],
  ['3.5.13-k3s1', '3.5.13'],
])('etcd %s gets an inventory for %s with its data directory', async (version, expected) => {
  const environment = ['ETCD_DATA_DIR=/data/etcd']
  const { cluster } = compared(await started(1, {}, { version, environment }))
  expect(cluster).toMatchObject({ version: expected, paths: { data: '/data/etcd' } })
})

test('two members on one host get an inventory with the first one', async () => {
  const second = { ...usualFlags(1, 'http'), name: 's2', 'initial-advertise-peer-urls': 'http://10.0.0.1:12380' }
  const { cluster } = compared(await started(1, usualFlags(1, 'http')), await started(1, second))
  expect(cluster.nodes.map(({ name }) => name)).toEqual(['s1'])
})

test('a dead member gets the settings of the others, with its own name and address', async () => {
  const living = await Promise.all(
    [1, 2].map((index) =>
      started(index, {
        ...usualFlags(index, 'http'),
        'data-dir': `/var/lib/etcd/s${index}`,
        'listen-client-urls': `http://10.0.0.${index}:2379,http://192.168.0.${index}:2379`,
        'listen-metrics-urls': `http://10.0.0.${index}:2381`,
        'quota-backend-bytes': '4294967296',
      }),
    ),
  )
  const { raw } = compared(...living, { ...unmanagedMember(3), etcd: undefined })
  expect(raw['settings']).toEqual({
    'quota-backend-bytes': 4_294_967_296,
    'auto-compaction-retention': 0,
    'experimental-compact-hash-check-enabled': false,
    'experimental-initial-corrupt-check': false,
    'experimental-watch-progress-notify-interval': '10m',
  })
  expect(raw).toHaveProperty('nodes.s3', {
    address: '10.0.0.3',
    client: { loopback: false },
    paths: { data: '/var/lib/etcd/s3' },
    settings: { 'listen-metrics-urls': 'http://10.0.0.3:2381' },
  })
})

test('authentication by password is an obstacle, even with the key of the CA', async () => {
  const member = await started(1, { ...usualFlags(1, 'https'), ...trusted }, files)
  const [obstacle] = obstaclesTo({ ...survey(member), isAuthOn: true }, new Date())
  expect(obstacle?.message).toContain('only by password')
})

test.each([
  ['10.0.0.3', { listen: '10.0.0.3' }],
  ['s3.corp', undefined],
])('a dead member with a DNS name, which SSH reaches at %s, listens for other hosts', async (address, client) => {
  const named = (index: number): Flags => ({
    'initial-advertise-peer-urls': `http://s${index}.corp:2380`,
    'advertise-client-urls': `http://s${index}.corp:2379`,
  })
  const [one, two, three] = await Promise.all(
    [1, 2, 3].map((index) => started(index, { ...usualFlags(index, 'http'), ...named(index) })),
  )
  const { raw } = compared(...[one, two].flatMap((each) => each ?? []), {
    ...unmanagedMember(3),
    ...three,
    address,
    etcd: undefined,
  })
  expect((raw['nodes'] as Record<string, { client?: object }>)['s3']?.client).toEqual(client)
})

test('the table stays narrow', async () => {
  const sockets = { 'listen-client-urls': 'https://10.0.0.1:2379,http://10.1.0.1:2379,http://10.2.0.1:2379' }
  const { differences } = await secured({ ...trusted, ...sockets }, { keys: ['/ssl/etcd.key'] })
  const lines = differenceLines([...differences, ...differences.map((each) => ({ ...each, member: 's2' }))], 2)
  expect(Math.max(...lines.map(({ length }) => length))).toBeLessThanOrEqual(116)
  expect(lines).toContainEqual(expect.stringMatching(/^ {2}all +clients need \(!\) .* also a new CA$/))
})

test('a server certificate whose CA is not on the host is an obstacle', async () => {
  const { obstacles } = await secured({}, { certificates: files.certificates.slice(1) })
  expect(obstacles.map(({ message }) => message)).toEqual([expect.stringContaining('was not found on its host')])
})

test('the limits of a static Pod are listed', async () => {
  const pod =
    'spec: { containers: [{ name: etcd, resources: { requests: { cpu: 1 }, limits: { cpu: 2, memory: 4Gi } } }] }'
  const { differences } = await plain({}, { starter: { kind: 'manifest', file: '/m.yaml' }, pod })
  expect(differences).toMatchObject([
    { subject: 'cpu limit of the Pod', now: '2', after: 'not set; service.dropIn can set CPUQuota=' },
    { subject: 'memory limit of the Pod', now: '4Gi', after: 'not set; service.dropIn can set MemoryMax=' },
  ])
})
