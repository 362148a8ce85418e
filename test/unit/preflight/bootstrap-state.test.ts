import { describe, expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import type { BootstrapState, ClusterIdAndToken } from '#desired/formation.ts'
import type { ObservedFile, ReachedHost, ObservedState } from '#observe/state.ts'
import { decideBootstrapState } from '#preflight/bootstrap-state.ts'
import { coded, worded, type Facts } from '../../facts.ts'
import { errorsOf } from '../errors-of.ts'
import { away, cluster, etcd, host, memberEntries, stopped } from '../observe/samples.ts'

const of = cluster()
const at = layoutOf(of)
const memberFolders = ['member', 'member/snap', 'member/wal'].map((name) => `/var/lib/etcd/${name}`)

interface Traces {
  /** The token in our settings file. */
  token?: string
  /** The cluster that owns the settings file. */
  owner?: string
  data?: true | 'no WAL'
  wasReady?: true
  clusterId?: string
  fstab?: string[]
}

function traced({ token, owner = of.name, data: hasData, wasReady, clusterId, fstab = [] }: Traces): ReachedHost {
  const files = new Map<string, ObservedFile>()
  if (token !== undefined)
    files.set(at.env, file(`# Managed by etcd-deploy for cluster ${owner}; x\nETCD_INITIAL_CLUSTER_TOKEN=${token}\n`))
  const folders = hasData === true ? memberFolders : hasData === 'no WAL' ? memberFolders.slice(0, 2) : []
  for (const folder of folders) files.set(folder, memberFolder)
  if (wasReady === true) files.set(at.wasReady, file())
  const formed = clusterId === undefined ? undefined : { cluster: of.name, clusterId, token: 'host', formedAt: '' }
  return { ...stopped(of, 'any'), dataEntries: folders.length > 0 ? ['member'] : [], files, formed, fstab }
}

function file(text?: string): ObservedFile {
  const rights = { mode: 0o640, owner: 'root', group: 'etcd', size: 1, modifiedS: 0 }
  return { type: 'file', ...rights, ...(text === undefined ? {} : { text }) }
}

const memberFolder: ObservedFile = {
  type: 'directory',
  mode: 0o700,
  owner: 'etcd',
  group: 'etcd',
  size: 1,
  modifiedS: 0,
}

function observed(...traces: Traces[]): ObservedState {
  return { hosts: new Map(traces.map((each, index) => [`node${index + 1}`, traced(each)])) }
}

const pki: ClusterIdAndToken = { clusterId: 'cc', token: 'pki' }
const bootstrap = (token: string): BootstrapState => ({ kind: 'bootstrap', token })
const formed = (token: string): BootstrapState => ({ kind: 'formed', token, clusterId: 'cc' })

function decide(...args: Parameters<typeof decideBootstrapState>) {
  const decided = decideBootstrapState(...args)
  return 'refused' in decided ? { refused: errorsOf(decided.refused) } : decided
}

describe('finds whether to start, resume or skip a bootstrap', () => {
  test.each<[string, ObservedState, ClusterIdAndToken | undefined, BootstrapState]>([
    ['no trace of a cluster: a random token', observed({}, {}, {}), undefined, bootstrap('fresh')],
    ['settings on one host: their token', observed({}, { token: 'begun' }, {}), undefined, bootstrap('begun')],
    [
      'data on some hosts',
      observed({ token: 'begun', data: true }, { token: 'begun' }, {}),
      undefined,
      bootstrap('begun'),
    ],
    [
      'all members started, but no record yet',
      observed(...['a', 'b', 'c'].map((): Traces => ({ token: 'begun', data: true, wasReady: true }))),
      undefined,
      bootstrap('begun'),
    ],
    [
      'a token without data is replaced',
      observed({ token: 'begun', data: true }, { token: 'other' }, {}),
      undefined,
      bootstrap('begun'),
    ],
    [
      'one host has a record',
      observed({ data: true, clusterId: 'cc' }, { data: true }, { data: true }),
      undefined,
      formed('host'),
    ],
    ['pki/ has a record', observed({ data: true }, { data: true }, { data: true }), pki, formed('pki')],
    [
      'pki/ and hosts have the same record',
      observed(...Array.from({ length: 3 }, (): Traces => ({ data: true, clusterId: 'cc' }))),
      pki,
      formed('pki'),
    ],
  ])('%s', (_, hosts, remembered, formation) => {
    expect(decide(of, hosts, remembered, 'fresh')).toEqual({ formation })
  })
})

test('suggests an interrupted down if missing data was renamed', () => {
  const aside = { ...traced({}), dataEntries: ['member.2026-11-21T120000Z'] }
  const hosts = {
    hosts: new Map([...observed({ data: true, clusterId: 'cc' }, { data: true }).hosts, ['node3', aside]]),
  }
  const decided = decide(of, hosts, pki, 'fresh')
  expect('refused' in decided && decided.refused[0]?.next).toContainEqual(
    'there is data in /var/lib/etcd/member.2026-11-21T120000Z: if the removal of the cluster was interrupted, finish it: etcd-deploy down',
  )
})

test.each<[string, ObservedState, RegExp]>([
  ['a quorum has its data', observed({ data: true, clusterId: 'cc' }, { data: true }, {}), /member replace/],
  ['too few members have their data', observed({ data: true, clusterId: 'cc' }, {}, {}), /etcd-deploy recover/],
])('advises how to recover lost data if %s', (_, hosts, way) => {
  const decided = decide(of, hosts, pki, 'fresh')
  expect('refused' in decided && decided.refused[0]?.next.join('\n')).toMatch(way)
})

describe('refuses, with a reason for each host', () => {
  // Data whose cluster is only unknown has the same code.
  const notCreatedByUs = { code: 'foreign-data', ...worded(/did not create/) }

  test.each<[string, ObservedState, ClusterIdAndToken | undefined, string[], Facts]>([
    [
      'one member wiped',
      observed({ data: true, clusterId: 'cc' }, {}, { data: true }),
      pki,
      ['node2'],
      coded('data-missing'),
    ],
    [
      'one member wiped, with its record',
      observed({ data: true, clusterId: 'cc' }, { data: true }, {}),
      undefined,
      ['node3'],
      coded('data-missing'),
    ],
    ['all wiped, but pki/ has a record', observed({}, {}, {}), pki, ['node1', 'node2', 'node3'], coded('data-missing')],
    [
      'one member without its WAL',
      observed({ data: true, clusterId: 'cc' }, { data: 'no WAL' }, { data: true }),
      pki,
      ['node2'],
      coded('data-missing'),
    ],
    [
      'all wiped, but one host has a record',
      observed({ clusterId: 'cc' }, {}, {}),
      undefined,
      ['node1', 'node2', 'node3'],
      coded('data-missing'),
    ],
    [
      'another cluster id than in pki/',
      observed({ data: true, clusterId: 'other' }, { data: true }, { data: true }),
      pki,
      ['node1'],
      coded('other-cluster', 'other', 'cc'),
    ],
    ['data not created by etcd-deploy', observed({ data: true }, {}, {}), undefined, ['node1'], notCreatedByUs],
    [
      "data under another cluster's settings",
      observed({ data: true, token: 't', owner: 'other' }, {}, {}),
      undefined,
      ['node1'],
      notCreatedByUs,
    ],
    [
      'data of two bootstraps',
      observed({ data: true, token: 'a' }, { data: true, token: 'b' }, {}),
      undefined,
      ['node1', 'node2'],
      notCreatedByUs,
    ],
    [
      'only one of three members still has its data',
      observed({ token: 'a', data: true, wasReady: true }, { token: 'a', wasReady: true }, { token: 'a' }),
      undefined,
      ['node2', 'node3'],
      coded('data-missing'),
    ],
  ])('%s', (_, hosts, remembered, names, facts) => {
    const decided = decide(of, hosts, remembered, 'fresh')
    const refused = 'refused' in decided ? decided.refused : []
    expect(refused.map((error) => error.host)).toEqual(names)
    for (const error of refused) expect(error).toMatchObject({ exitCode: 3, ...facts })
  })

  test.each<[string, string[], Parameters<typeof cluster>[0]]>([
    ['its data', ['/', '/var/lib/etcd'], {}],
    ['its data, with a slash in /etc/fstab', ['/var/lib/etcd/'], {}],
    ['the parent directory of its data', ['/var/lib'], {}],
    ['its WAL', ['/wal'], { paths: { wal: '/wal/etcd' } }],
  ])('refuses a bootstrap if the file system for %s is not mounted', (_, fstab, inventory) => {
    const hosts = observed({}, { fstab }, {})
    const decided = decide(cluster(inventory), hosts, undefined, 'fresh')
    const refused = 'refused' in decided ? decided.refused : []
    expect(refused).toMatchObject([{ code: 'data-not-mounted', host: 'node2', exitCode: 3 }])
    expect(refused[0]?.next[0]).toMatch(/is in \/etc\/fstab but not mounted/)
  })

  test('a bootstrap ignores other file systems, and all of them if the data exists', () => {
    const hosts = observed(
      { fstab: ['/srv', '/var/lib/etcdx'] },
      { token: 'begun', data: true, fstab: ['/var/lib/etcd'] },
      {},
    )
    expect(decide(of, hosts, undefined, 'fresh')).toEqual({ formation: bootstrap('begun') })
    const mounted = { ...traced({ fstab: ['/var/lib/etcd'] }), mounts: ['/', '/var/lib/etcd'] }
    const plain = new Map([['node1', mounted]])
    expect(decide(of, { hosts: plain }, undefined, 'fresh')).toEqual({ formation: bootstrap('fresh') })
  })

  test('refuses a member of another cluster, even if the host has our record', () => {
    const running = (name: string, clusterId: string) =>
      withData(host(of, name, { formed: undefined, etcd: etcd(of, name, { clusterId }) }))
    const hosts = new Map([
      ['node1', { ...running('node1', 'cc'), formed: traced({ clusterId: 'cc' }).formed }],
      ['node2', running('node2', 'cc')],
      ['node3', running('node3', 'dd')],
    ])
    for (const remembered of [pki, undefined]) {
      const decided = decide(of, { hosts }, remembered, 'fresh')
      const refused = 'refused' in decided ? decided.refused : []
      expect(refused).toMatchObject([{ ...coded('other-cluster', 'dd', 'cc'), host: 'node3', exitCode: 3 }])
    }
  })

  test('names an unmounted file system as the first cause of missing data', () => {
    const hosts = observed({ data: true }, { fstab: ['/', '/var/lib/etcd'] }, { data: true })
    const decided = decide(of, hosts, pki, 'fresh')
    const [error] = 'refused' in decided ? decided.refused : []
    expect(error?.next).toEqual([
      '/var/lib/etcd is in /etc/fstab but not mounted: mount /var/lib/etcd, then run the command again; if that disk is lost, mount a new one or delete the line',
    ])
  })
})

test('without data for a quorum, a new cluster is formed with the data that is left', () => {
  const next = (...traces: Traces[]) => {
    const decided = decide(of, observed(...traces), pki, 'fresh')
    return 'refused' in decided ? decided.refused[0]?.next.join('\n') : undefined
  }
  expect(next({}, {}, { data: true })).toMatch(/form a new cluster with the data of node3: etcd-deploy recover/)
  expect(next({}, {}, {})).toMatch(/newest backup with etcd-deploy recover/)
})

test('if no member is healthy, members with data must start before the other one can be replaced', () => {
  const refusedOf = (node1: ReachedHost): readonly string[] => {
    const hosts = new Map([...observed({}, {}, { data: true }).hosts, ['node1', node1] as const])
    const decided = decide(of, { hosts }, pki, 'fresh')
    return ('refused' in decided ? decided.refused : []).flatMap(({ next }) => next)
  }
  expect(refusedOf(traced({ data: true }))).toContain(
    'start the other members first: etcd-deploy start --on node1,node3',
  )
  expect(refusedOf(withData(host(of, 'node1'))).join()).not.toMatch(/etcd-deploy start/)
})

describe('data that belongs to another account', () => {
  /** node3 is stopped. Its data belongs to `owner`; if it was set up before, its unit runs etcd as `user`. */
  const decideFor = (owner: string, { clusterId = 'cc', user }: { clusterId?: string; user?: string } = {}) => {
    const files = new Map(memberFolders.map((folder) => [folder, { ...memberFolder, owner }] as const))
    const header = `# Managed by etcd-deploy for cluster ${of.name}; x`
    if (user !== undefined) files.set(at.unit, file(`${header}\n[Service]\nUser=${user}\nGroup=etcd\n`))
    const other = { ...traced({}), dataEntries: ['member'], files, logIds: { clusterId, memberId: 'a1' } }
    const hosts = new Map([
      ...observed({ data: true, clusterId: 'cc' }, { data: true }).hosts,
      ['node3', other] as const,
    ])
    return decide(of, { hosts }, pki, 'fresh')
  }

  test.each(['UNKNOWN', 'root', 'messagebus'])(
    'is accepted on a reinstalled host, which gives it to etcd: %s',
    (owner) => {
      expect(decideFor(owner)).toEqual({ formation: formed('pki') })
    },
  )

  test('is refused if the member was set up with this account: then the inventory was changed', () => {
    const decided = decideFor('coreos', { user: 'coreos' })
    const [error] = 'refused' in decided ? decided.refused : []
    expect(error).toMatchObject({ ...coded('service-user-changed', 'coreos:etcd', 'etcd:etcd'), host: 'node3' })
    expect(error?.next[0]).toContain("service: { user: 'coreos', group: 'etcd' }")
  })

  test('is refused if it belongs to another cluster', () => {
    const decided = decideFor('root', { clusterId: 'dd' })
    const [error] = 'refused' in decided ? decided.refused : []
    expect(error).toMatchObject(coded('foreign-data', of.name))
  })
})

test('a node that etcd does not list yet has lost no data', () => {
  const four = cluster({ nodes: Object.fromEntries([1, 2, 3, 4].map((n) => [`node${n}`, { address: `10.0.0.${n}` }])) })
  const members = new Map(['node1', 'node2', 'node3'].map((name) => [name, withData(host(of, name))] as const))
  const hosts = new Map([...members, ['node4', traced({})] as const])
  expect(decide(four, { hosts }, pki, 'fresh')).toEqual({ formation: formed('pki') })
})

test('a node that was added, but never started, has lost no data: the advice is to resume the add', () => {
  const entries = memberEntries(of).map((entry) => (entry.name === 'node3' ? { ...entry, name: '' } : entry))
  const members = ['node1', 'node2'].map(
    (name) => [name, withData(host(of, name, { etcd: etcd(of, name, { members: entries }) }))] as const,
  )
  const decided = decide(of, { hosts: new Map([...members, ['node3', traced({})] as const]) }, pki, 'fresh')
  const refused = 'refused' in decided ? decided.refused : []
  expect(refused).toMatchObject([{ host: 'node3', exitCode: 3 }])
  expect(refused[0]?.next[0]).toBe('etcd-deploy member add node3')
})

test('the records of other hosts count if one host is unreachable', () => {
  const hosts = new Map([
    ['node1', traced({ data: true, clusterId: 'cc' })],
    ['node2', traced({ data: true })],
    ['node3', away],
  ] as const)
  expect(decide(of, { hosts }, undefined, 'fresh')).toEqual({ formation: formed('host') })
})

function withData(on: ReachedHost): ReachedHost {
  return { ...on, files: new Map(memberFolders.map((folder) => [folder, memberFolder])) }
}
