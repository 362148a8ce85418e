import { describe, expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import type { Problem } from '#engine/problem.ts'
import type { Cluster } from '#inventory/model.ts'
import { slowestClockMs } from '#observe/clock-offsets.ts'
import type { ObservedFile, ObservedFirewall, ObservedHost, OtherEtcd, ReachedHost } from '#observe/state.ts'
import { preflight } from '#preflight/hosts.ts'
import { coded, naming, worded, type Facts } from '../../facts.ts'
import { away, cluster, host, stopped, unit } from '../observe/samples.ts'

const of = cluster()
const at = layoutOf(of)
const gibKiB = 1024 * 1024

/** A plain host without files of etcd-deploy. */
function plain(name: string, parts: Partial<ReachedHost> = {}): ReachedHost {
  const address = of.nodes.find((node) => node.name === name)?.peer.address ?? ''
  return {
    ...stopped(of, name),
    unit: unit({ loaded: false, active: 'inactive', enabled: false }),
    dataEntries: [],
    formed: undefined,
    addresses: [{ address, device: 'eth0' }],
    space: new Map([['/var/lib/etcd', { freeKiB: 20 * gibKiB, fileSystem: 'ext2/ext3' }]]),
    ...parts,
  }
}

function file(text = '', type: ObservedFile['type'] = 'file'): ObservedFile {
  return { type, mode: 0o644, owner: 'root', group: 'root', size: text.length, modifiedS: 0, text }
}

function found(
  node1: ObservedHost,
  { formed = false, cluster: desired = of }: { formed?: boolean; cluster?: Cluster } = {},
) {
  const hosts = new Map<string, ObservedHost>([
    ['node1', node1],
    ['node2', plain('node2')],
    ['node3', plain('node3')],
  ])
  return preflight(desired, { hosts }, { isFormed: formed })
}

const now = plain('node2').clock.hostMs
const listening = (address: string, port: number) => ({ listening: [{ address, port }] })
const ourConfig = { ...file('', 'directory'), mode: 0o750, group: 'etcd' }
const stateDir: [string, ObservedFile] = [at.stateDir, file('', 'directory')]
const formed = { cluster: of.name, clusterId: 'x', token: 't', formedAt: '' }
const ours = `# Managed by etcd-deploy for cluster ${of.name}; x\n`

describe('accepts', () => {
  const directory = new Map([['/var/lib/etcd', file('', 'directory')]])
  test.each<[string, Partial<ReachedHost>]>([
    [
      'the files of a home directory, and snapshots',
      { dataEntries: ['.bashrc', '.profile', '.snapshot'], files: directory },
    ],
    [
      'the data of an installed package',
      {
        dataEntries: ['default'],
        files: directory,
        packages: [{ name: 'etcd-server', status: 'deinstall ok config-files' }],
      },
    ],
    [
      "a package's unit that is disabled and stopped",
      { unit: unit({ fragment: '/lib/systemd/system/etcd.service', enabled: false, active: 'inactive' }) },
    ],
    [
      'a masked unit',
      {
        unit: unit({ loaded: false, isMasked: true, fragment: at.unit, enabled: false, active: 'inactive' }),
        files: new Map([[at.unit, file('', 'other')]]),
      },
    ],
  ])('%s', (_, parts) => {
    expect(found(plain('node1', parts)).filter(({ warning }) => warning !== true)).toEqual([])
  })
})

test('plain hosts have no problem', () => {
  expect(found(plain('node1'))).toEqual([])
})

describe('up stops before any change because of', () => {
  // The unit of another cluster has the same code.
  const unitOfOtherTool = { code: 'foreign-unit', ...worded(/not created/) }

  test.each<[string, Partial<ReachedHost>, Facts, 1 | 3]>([
    ['another system than Linux', { kernel: 'FreeBSD' }, { message: naming('FreeBSD', 'Linux') }, 1],
    ['no systemd', { systemd: 0 }, worded(/systemd does not answer: 219 or newer/), 1],
    ['an old systemd', { systemd: 218 }, coded('systemd-too-old', 218), 1],
    [
      'an architecture that etcd has no release for',
      { machine: 'riscv64', architecture: undefined },
      worded(/no release for riscv64/),
      1,
    ],
    ['a peer port in use', listening('10.0.0.1', 2380), coded('port-in-use', 'peer', 2380), 1],
    [
      'a peer port in use, while our member restarts repeatedly',
      {
        unit: unit({ active: 'activating', sub: 'auto-restart' }),
        files: new Map([[at.unit, file(ours)]]),
        ...listening('10.0.0.1', 2380),
        holders: 'LISTEN 0 511 10.0.0.1:2380 0.0.0.0:* users:(("nginx",pid=7,fd=9))',
      },
      coded('port-in-use', 'peer', 2380),
      1,
    ],
    ['a client port in use on all addresses', listening('0.0.0.0', 2379), coded('port-in-use', 'client', 2379), 1],
    [
      'a client port in use on the loopback address',
      listening('127.0.0.1', 2379),
      coded('port-in-use', 'client', 2379),
      1,
    ],
    [
      'an address that the host lacks',
      { addresses: [{ address: '10.9.9.9', device: 'eth0' }] },
      coded('address-missing', '10.0.0.1'),
      1,
    ],
    ['another etcdctl', { files: new Map([[at.wrapper, file('#!/bin/sh\n')]]) }, coded('foreign-file', at.wrapper), 3],
    [
      'a symbolic link instead of a directory',
      { files: new Map([['/var/lib/etcd', file('', 'link')]]) },
      coded('path-is-link', '/var/lib/etcd'),
      1,
    ],
    [
      'a symbolic link instead of the directory of the log',
      { formed, files: new Map([['/var/lib/etcd/member/wal', file('', 'link')]]) },
      worded(/member\/wal is a symbolic link/),
      1,
    ],
    [
      'a file instead of a directory',
      { files: new Map([['/etc/etcd', file()]]) },
      worded(/\/etc\/etcd is not a directory/),
      1,
    ],
    [
      'other files in the data directory',
      { dataEntries: ['holiday.jpg', 'lost+found'], files: new Map([['/var/lib/etcd', file('', 'directory')]]) },
      coded('data-directory-used', '/var/lib/etcd'),
      3,
    ],
    [
      'too little disk space',
      { space: new Map([['/var/lib/etcd', { freeKiB: 400 * 1024, fileSystem: 'xfs' }]]) },
      coded('disk-full', '400 MiB', 512),
      1,
    ],
    [
      'too little disk space for more log files',
      { formed, space: new Map([['/var/lib/etcd', { freeKiB: 100 * 1024, fileSystem: 'xfs' }]]) },
      coded('disk-full', '100 MiB', 128),
      1,
    ],
    [
      'a blocked peer port',
      {
        peers: new Map([
          ['node2', 'blocked' as const],
          ['node3', 'open' as const],
        ]),
      },
      coded('peer-port-blocked', 'node1', 'node2'),
      1,
    ],
    [
      'a peer port that a firewall rejects',
      { peers: new Map([['node2', 'rejected' as const]]) },
      coded('peer-port-blocked', 'node1', 'node2', 'rejects'),
      1,
    ],
    [
      'a name that the host cannot resolve',
      { peers: new Map([['node2', 'unresolved' as const]]) },
      coded('peer-name-unknown', 'node1', 'node2'),
      1,
    ],
    [
      'a member of another cluster',
      { formed: { cluster: 'other', clusterId: 'x', token: 't', formedAt: '' } },
      worded(/belongs to cluster other/),
      3,
    ],
    ['a unit made by hand', { files: new Map([[at.unit, file('[Service]\n')]]) }, unitOfOtherTool, 3],
    [
      "a package's unit",
      { unit: unit({ fragment: '/lib/systemd/system/etcd.service', enabled: false }) },
      unitOfOtherTool,
      3,
    ],
    [
      'another etcd on our port, as another unit',
      { ...listening('0.0.0.0', 2379), others: [other({ listening: [{ address: '0.0.0.0', port: 2379 }] })] },
      coded('foreign-etcd', 'my-etcd.service', 'client', 2379),
      3,
    ],
    [
      'another etcd with our data',
      { others: [other({ unit: '', folders: ['/var/lib/etcd/member'] })] },
      coded('not-converted', 77),
      3,
    ],
    ['another etcd binary', { files: new Map([[at.etcd, file()]]) }, coded('foreign-file', '/opt/etcd/bin/etcd'), 3],
    [
      'another binary in a new paths.bin of a formed cluster',
      { files: new Map([[at.etcd, file()], stateDir]), formed: host(of, 'node1').formed },
      coded('foreign-file', '/opt/etcd/bin/etcd'),
      3,
    ],
    [
      'settings of another etcd',
      { configEntries: ['etcd.conf.yml'], files: new Map([['/etc/etcd', file('', 'directory')]]) },
      coded('foreign-file', '/etc/etcd/etcd.conf.yml'),
      3,
    ],
    [
      'another certificate at the path of ours',
      { configEntries: ['tls'], files: new Map([[at.serverCert, file()]]) },
      coded('foreign-file', '/etc/etcd/tls/server.crt'),
      3,
    ],
  ])('%s', (_, parts, facts, exitCode) => {
    const problems = found(plain('node1', parts))
    expect(problems).toMatchObject([{ error: { ...facts, host: 'node1', exitCode } }])
    expect(problems[0]?.warning).toBeUndefined()
  })

  test('an unreachable host is a failure for a formed cluster, and a refusal for a bootstrap', () => {
    expect(codes(found(away, { formed: true }))).toEqual([1])
    expect(codes(found(away, { formed: false }))).toEqual([3])
    const lost =
      'if the host is permanently lost: etcd-deploy member replace node1 --with ADDRESS, or etcd-deploy member remove node1'
    const hosts = new Map(Object.entries({ node1: away, node2: host(of, 'node2'), node3: host(of, 'node3') }))
    expect(preflight(of, { hosts }, { isFormed: true })[0]?.error.next.join()).toContain(lost)
    // Here the other hosts have no data.
    expect(found(away, { formed: true })[0]?.error.next.join()).toMatch(/etcd-deploy recover(?! --gone)/)
    expect(found(away, { formed: false })[0]?.error.next.join()).not.toContain(lost)
  })

  test('reports an unreachable host once, without its peer port', () => {
    const peers = new Map([['node3', 'blocked' as const]])
    const hosts = new Map<string, ObservedHost>([
      ['node1', plain('node1', { peers })],
      ['node2', plain('node2', { peers })],
      ['node3', away],
    ])
    expect(preflight(of, { hosts }, { isFormed: true }).map(({ error }) => error.host)).toEqual(['node3'])
  })

  test('reports a host without its address once, without its peer port', () => {
    const hosts = new Map<string, ObservedHost>([
      ['node1', plain('node1', { peers: new Map([['node3', 'blocked' as const]]) })],
      ['node2', plain('node2')],
      ['node3', plain('node3', { addresses: [{ address: '10.9.9.9', device: 'eth0' }] })],
    ])
    const problems = preflight(of, { hosts }, { isFormed: false })
    expect(problems).toMatchObject([{ error: { code: 'address-missing', host: 'node3' } }])
  })

  test('shows the firewall behind a blocked port, with the command that opens it', () => {
    const next = (firewall?: ObservedFirewall): string => {
      const hosts = new Map<string, ObservedHost>([
        ['node1', plain('node1', { peers: new Map([['node2', 'blocked' as const]]) })],
        ['node2', plain('node2', firewall && { firewall })],
        ['node3', plain('node3')],
      ])
      return preflight(of, { hosts }, { isFormed: false })
        .flatMap(({ error }) => error.next)
        .join('\n')
    }
    expect(next({ kind: 'ufw' })).toContain('ufw is active there: ufw allow 2379,2380/tcp')
    expect(next({ kind: 'none' })).toContain(
      'no firewall is active on node2 itself, so check the outgoing rules on node1',
    )
    expect(next()).toBe('open TCP port 2380 on node2 for all members (firewall, security group)')
  })

  test('reports all problems of all hosts together', () => {
    const hosts = new Map<string, ObservedHost>([
      ['node1', plain('node1', { systemd: 200, machine: 'i686', architecture: undefined })],
      ['node2', plain('node2', listening('::', 2379))],
      ['node3', away],
    ])
    const problems = preflight(of, { hosts }, { isFormed: false })
    expect(problems.map(({ error }) => error.host)).toEqual(['node1', 'node1', 'node2', 'node3'])
  })
})

test('a default data directory in memory refuses a new cluster, unless it was mounted just there, or the member exists', () => {
  const space = new Map([['/var/lib/etcd', { freeKiB: gibKiB, fileSystem: 'tmpfs' }]])
  const refused = found(plain('node1', { space }))
  expect(refused).toMatchObject([{ error: { code: 'data-in-memory', exitCode: 3 } }])
  expect(refused[0]?.warning).toBeUndefined()
  expect(found(plain('node1', { space, mounts: ['/var/lib/etcd'] }))).toMatchObject([{ warning: true }])
  const existing = found(plain('node1', { space, formed: host(of, 'node1').formed }), { formed: true })
  expect(existing.filter(({ error }) => error.code === 'data-in-memory')).toMatchObject([{ warning: true }])
})

describe('warns without stopping because of', () => {
  test.each<[string, Partial<ReachedHost>, Facts]>([
    [
      'a network file system',
      { space: new Map([['/var/lib/etcd', { freeKiB: gibKiB, fileSystem: 'nfs' }]]) },
      coded('disk-not-local', 'nfs'),
    ],
    [
      'data in memory at a chosen path',
      { space: new Map([['/dev/shm/etcd', { freeKiB: gibKiB, fileSystem: 'tmpfs' }]]) },
      coded('data-in-memory'),
    ],
    ['a clock behind', { clock: ahead(-5000) }, coded('clocks-differ', '5.0 s', 'behind', 'node2, node3')],
    ['a clock ahead', { clock: ahead(5000) }, coded('clocks-differ', '5.0 s', 'ahead', 'node2, node3')],
    ['a clock of yesterday', { clock: ahead(-86_399_000) }, coded('clocks-differ', '23 h 59 min', 'behind')],
  ])('%s', (_, parts, facts) => {
    const problems = found(plain('node1', parts))
    expect(problems).toMatchObject([{ warning: true, error: { ...facts, host: 'node1' } }])
  })

  test.each<[string, Partial<ReachedHost>]>([
    ['another etcd on other ports', listening('10.0.0.1', 12_379)],
    ['another program on our port, but another address', listening('10.9.9.9', 2380)],
    [
      'our own member on its ports',
      {
        ...host(of, 'node1'),
        files: new Map([[at.unit, file(ours)]]),
        ...listening('10.0.0.1', 2379),
        space: new Map(),
        addresses: [],
      },
    ],
    [
      'our own member, which restarted while its ports were read',
      {
        unit: unit({ active: 'activating', sub: 'auto-restart' }),
        files: new Map([[at.unit, file(ours)]]),
        ...listening('10.0.0.1', 2379),
        holders: 'LISTEN 0 4096 10.0.0.1:2379 0.0.0.0:* users:(("etcd",pid=7,fd=9))',
      },
    ],
    [
      'renamed data beside lost+found',
      {
        dataEntries: ['lost+found', 'member.2026-01-02T030405Z'],
        files: new Map([['/var/lib/etcd', file('', 'directory')]]),
      },
    ],
    ['another etcd that shares nothing', { others: [other({ folders: ['/srv/etcd/member'] })] }],
    [
      'binaries of a first up that was interrupted before it wrote their checksums',
      { files: new Map([[at.etcd, file()], stateDir]) },
    ],
    [
      'settings of a first up that was interrupted',
      { configEntries: ['tls'], files: new Map([[at.serverCert, file()], stateDir]) },
    ],
    [
      'the settings directory of a first up that was interrupted early',
      { configEntries: ['tls'], files: new Map([['/etc/etcd', ourConfig]]) },
    ],
    [
      'our binaries and settings, although the host has lost its other records',
      {
        configEntries: ['etcd.env'],
        files: new Map([
          [at.etcd, file()],
          [at.binarySums, file()],
          [at.env, file(ours)],
        ]),
      },
    ],
    [
      'less disk space after the cluster has grown',
      { formed, space: new Map([['/var/lib/etcd', { freeKiB: 400 * 1024, fileSystem: 'xfs' }]]) },
    ],
    ['an empty settings directory', { files: new Map([['/etc/etcd', file('', 'directory')]]) }],
    ['clock differences that network latency may explain', { clock: { ...ahead(1500), latestMs: now + 1000 } }],
  ])('does not report %s', (_, parts) => {
    expect(found(plain('node1', parts))).toEqual([])
  })
})

describe('another cluster of etcd-deploy on the same host', () => {
  const events = '# Managed by etcd-deploy for cluster events; x\n'

  test('is no problem if it shares nothing', () => {
    const member = other({ unit: 'etcd-events.service', folders: ['/var/lib/etcd-events/member'] })
    expect(found(plain('node1', { others: [member], ...listening('10.0.0.1', 12_379) }))).toEqual([])
  })

  test.each<[string, Partial<ReachedHost>, Facts]>([
    [
      'binaries',
      { files: new Map([[at.binarySums, file(events)]]) },
      { message: naming('/opt/etcd/bin', 'binaries', 'events') },
    ],
    [
      'binaries, although our own setup was started',
      { files: new Map([[at.binarySums, file(events)], [at.etcd, file()], stateDir]) },
      { message: naming('/opt/etcd/bin', 'binaries', 'events') },
    ],
    [
      'settings',
      { files: new Map([[at.env, file(events)], stateDir]) },
      { message: naming('/etc/etcd', 'settings', 'events') },
    ],
  ])('keeps its %s', (_, parts, facts) => {
    expect(found(plain('node1', parts))).toMatchObject([{ error: { host: 'node1', exitCode: 3, ...facts } }])
  })

  test('may use the same binaries if the inventory sets them as installed', () => {
    const shared = cluster({ binaries: { installed: '/opt/etcd/bin' } })
    const files = new Map([at.binarySums, at.etcd, at.etcdctl].map((path) => [path, file(events)]))
    expect(found(plain('node1', { files }), { cluster: shared }).filter(({ error }) => error.host === 'node1')).toEqual(
      [],
    )
  })
})

test('does not overwrite binaries that the inventory sets as installed', () => {
  const files = new Map(['/usr/bin/etcd', '/usr/bin/etcdctl'].map((path) => [path, file()]))
  const there = plain('node1', { files })
  const problems = found(there, { cluster: cluster({ binaries: { installed: '/usr/bin' } }) })
  expect(problems.filter(({ error }) => error.host === 'node1')).toEqual([])
  expect(found(there, { cluster: cluster({ paths: { bin: '/usr/bin' } }) })).toHaveLength(1)
})

test('mentions the planned command for a cluster that was set up by hand', () => {
  const [problem] = found(plain('node1', { others: [other({ folders: ['/var/lib/etcd/member'] })] }))
  expect(problem?.error.next.join()).toMatch(/etcd-deploy adopt/)
})

test('reports no port problems on a host of another cluster', () => {
  const foreign = plain('node1', {
    files: new Map([
      [at.unit, file('[Service]\n')],
      [at.wrapper, file()],
    ]),
    ...listening('0.0.0.0', 2379),
  })
  expect(found(foreign)).toHaveLength(1)
})

test('certificates are valid from the time of the slowest clock, never from that of a faster one', () => {
  const clocks = (...skews: number[]) => ({
    hosts: new Map(skews.map((skew, index) => [`n${index}`, plain('node1', { clock: ahead(skew) })])),
  })
  expect(slowestClockMs(clocks(0, -90_000, 4000), now)).toBe(now - 90_000)
  expect(slowestClockMs(clocks(5000, 4000), now)).toBe(now)
})

function other(parts: Partial<OtherEtcd>): OtherEtcd {
  return { pid: '77', unit: 'my-etcd.service', listening: [], folders: [], ...parts }
}

function ahead(ms: number): ReachedHost['clock'] {
  return { hostMs: now + ms, earliestMs: now, latestMs: now }
}

function codes(problems: Problem[]): number[] {
  return problems.map(({ error }) => error.exitCode)
}
