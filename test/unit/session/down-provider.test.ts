import { expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import { downProvider } from '#features/cluster/down/provider.ts'
import type { ObservedFile, ObservedHost, OtherEtcd, ReachedHost } from '#observe/state.ts'
import { coded, naming } from '../../facts.ts'
import { away, cluster, host, stopped } from '../observe/samples.ts'

const of = cluster()
const at = layoutOf(of)

const file: ObservedFile = { type: 'file', mode: 0o644, owner: 'root', group: 'root', size: 0, modifiedS: 0, text: '' }
const ours: [string, ObservedFile] = [
  at.unit,
  { ...file, text: `# Managed by etcd-deploy for cluster ${of.name}; x\n` },
]
const data: [string, ObservedFile] = ['/var/lib/etcd/member', { ...file, type: 'directory' }]

function found(node1: ObservedHost) {
  const others = ['node2', 'node3'].map((name): [string, ObservedHost] => [name, host(of, name)])
  const problems = downProvider(of).check({ hosts: new Map([['node1', node1], ...others]) })
  return problems.map(({ error }) => error)
}

function halted(parts: Partial<ReachedHost>): ReachedHost {
  return { ...stopped(of, 'node1'), files: new Map([ours, data]), ...parts }
}

function other(parts: Partial<OtherEtcd>): OtherEtcd {
  return { pid: '77', unit: 'my-etcd.service', listening: [], folders: [], ...parts }
}

test('down accepts a cluster of etcd-deploy, whether its members run or not', () => {
  expect(found(host(of, 'node1'))).toEqual([])
  expect(found(halted({}))).toEqual([])
})

test('down fails if a host is unreachable, because its member would remain', () => {
  expect(found(away)).toMatchObject([{ host: 'node3', exitCode: 1, message: 'no answer' }])
})

test('down only warns of an unreachable host that is listed in --without', () => {
  const hosts = new Map(of.nodes.map(({ name }) => [name, name === 'node3' ? away : host(of, name)]))
  const [problem, ...more] = downProvider(of, { without: new Set(['node3']) }).check({ hosts })
  expect([problem?.warning, more]).toEqual([true, []])
  expect(problem?.error.next.join()).not.toContain('--without')
  expect(downProvider(of).check({ hosts })[0]?.error.next.join()).toContain('down --without node3')
})

test('down refuses data that nothing assigns to this cluster', () => {
  // The settings may belong to another running service with the same cluster name.
  const settings: [string, ObservedFile] = [
    at.env,
    { ...file, text: `# Managed by etcd-deploy for cluster ${of.name}; x\n` },
  ]
  for (const files of [new Map([data]), new Map([data, settings])])
    expect(found(halted({ files, formed: undefined }))[0]).toMatchObject({
      ...coded('foreign-data', of.name),
      host: 'node1',
      exitCode: 3,
    })
})

test('down accepts the data of this cluster on a reinstalled host, by the cluster ID in its log', () => {
  const node1 = halted({ files: new Map([data]), formed: undefined, logIds: { clusterId: 'cc', memberId: 'a1' } })
  const hosts = new Map(of.nodes.map(({ name }) => [name, name === 'node1' ? node1 : host(of, name)]))
  const problems = (clusterId: string) => downProvider(of, { clusterId }).check({ hosts })
  expect(problems('cc')).toEqual([])
  expect(problems('dd')).toHaveLength(1)
})

test('down refuses data that another etcd uses, but accepts another etcd on the same ports', () => {
  const [problem] = found(halted({ others: [other({ folders: ['/var/lib/etcd/member'] })] }))
  expect(problem).toMatchObject({
    ...coded('foreign-etcd', 'my-etcd.service', '/var/lib/etcd/member'),
    host: 'node1',
    exitCode: 3,
  })
  const beside = other({ folders: ['/srv/etcd/member'], listening: [{ address: '0.0.0.0', port: 2379 }] })
  expect(found(halted({ others: [beside] }))).toEqual([])
})

test('down refuses settings of another cluster, which may use them', () => {
  const env: [string, ObservedFile] = [at.env, { ...file, text: '# Managed by etcd-deploy for cluster events; x\n' }]
  const [problem] = found({ ...stopped(of, 'node1'), formed: undefined, files: new Map([env]) })
  expect(problem).toMatchObject({ host: 'node1', exitCode: 3, message: naming('/etc/etcd', 'events', 'prod') })
})
