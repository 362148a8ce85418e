import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { expect, test } from 'vitest'

import type { Cluster } from '#inventory/model.ts'
import type { ObservedFile, ObservedHost, ObservedState, ReachedHost } from '#observe/state.ts'
import { createPki } from '#pki/open.ts'
import type { ProviderOptions } from '#session/stages/cluster-change.ts'
import { EtcdProvider } from '#session/stages/etcd-provider.ts'
import { singleChange, presentFiles, someMembers, wholeInventory } from '#session/stages/scope.ts'
import { openState } from '#state/state.ts'
import { away, cluster, etcd, host, memberEntries, stopped } from '../observe/samples.ts'

const dir = join(mkdtempSync(join(tmpdir(), 'on-others-')), 'pki')
const of: Cluster = { ...cluster({ binaries: { installed: '/usr/bin' } }), pki: { dir } }
const store = await createPki(dir, of.name, of.tls, new Date())
await store.records.rememberFormed({ clusterId: 'cc', token: 't', formedAt: new Date() })
const whole = new Map(
  ['', '/snap', '/wal', '/usr/bin/etcd', '/usr/bin/etcdctl'].map((path) => [
    path.startsWith('/usr') ? path : `/var/lib/etcd/member${path}`,
    { type: 'directory' as const, mode: 0o700, owner: 'etcd', group: 'etcd', size: 1, modifiedS: 1 },
  ]),
)
const space = new Map([['/var/lib/etcd', { freeKiB: 99_999_999, fileSystem: 'ext2/ext3' }]])

function observed(hosts: Record<string, ObservedHost>): ObservedState {
  const all = of.nodes.map(({ name, peer }): [string, ObservedHost] => [
    name,
    hosts[name] ?? host(of, name, { files: whole, addresses: [{ address: peer.address, device: 'eth0' }], space }),
  ])
  return { hosts: new Map(all) }
}

async function providerOf(options: Partial<ProviderOptions>): Promise<EtcdProvider> {
  const { signal } = new AbortController()
  return EtcdProvider.open({ cluster: of, emit: () => {}, signal, scope: someMembers, ...options }, openState(of))
}

async function refusals(now: ObservedState, options: Partial<ProviderOptions>) {
  const provider = await providerOf(options)
  return provider.check(now).flatMap(({ error, warning }) => (warning === undefined ? error : []))
}

const on = new Set(['node1', 'node2'])
const full = host(of, 'node3', {
  process: undefined,
  files: new Map([...whole].filter(([path]) => path.startsWith('/usr'))),
  space: new Map([['/var/lib/etcd', { freeKiB: 1, fileSystem: 'ext2/ext3' }]]),
})

test.each<[string, ObservedHost]>([
  ['unreachable', away],
  ['stopped because its disk is full', full],
])('with --on, another host that is %s refuses nothing', async (_, node3) => {
  expect(await refusals(observed({ node3 }), { on })).toEqual([])
  expect(await refusals(observed({ node3 }), { on, scope: presentFiles })).toEqual([])
  expect(await refusals(observed({ node3 }), { on: new Set(['node3']) })).toHaveLength(1)
})

test.each([
  ['up', wholeInventory],
  ['restart', presentFiles],
] as const)('if a host is away, the message names the command that leaves it out: %s', async (command, scope) => {
  const [error] = await refusals(observed({ node3: away }), { scope, commandWithOn: command })
  expect(error?.next).toContain(`to leave this host out for now: etcd-deploy ${command} --on node1,node2`)
})

test('a restart of a reinstalled host is refused, and leads to up', async () => {
  const now = observed({ node3: { ...stopped(of, 'node3', { loaded: false }), files: whole, space } })
  const [error, ...more] = await refusals(now, { scope: presentFiles, on: new Set(['node3']) })
  expect(more).toEqual([])
  expect(error?.next).toEqual(['install and start it: etcd-deploy up --on node3'])
  expect(await refusals(now, { scope: presentFiles, on })).toEqual([])
})

test('a foreign etcdctl refuses up, but no restart, which installs none', async () => {
  const plain = observed({}).hosts.get('node3') as ReachedHost
  const etcdctl: ObservedFile = { type: 'file', mode: 0o755, owner: 'root', group: 'root', size: 1, modifiedS: 1 }
  const files = new Map<string, ObservedFile>([...whole, ['/usr/local/bin/etcdctl', etcdctl]])
  const now = observed({ node3: { ...plain, files } })
  expect(await refusals(now, { scope: presentFiles })).toEqual([])
  expect(await refusals(now, { scope: wholeInventory })).toHaveLength(1)
})

test('with --on, members with data can be started although another one has lost its data', async () => {
  const reinstalled = (name: string): ObservedHost => ({
    ...stopped(of, name, { loaded: false }),
    files: whole,
    formed: undefined,
  })
  const now = observed({ node1: stopped(of, 'node1'), node2: reinstalled('node2'), node3: reinstalled('node3') })
  const all = await providerOf({ scope: wholeInventory })
  await expect(all.prepare(now, { purpose: 'plan' })).rejects.toMatchObject({
    next: expect.arrayContaining(['start the other members first: etcd-deploy up --on node2,node3']),
  })
  const some = await providerOf({ on: new Set(['node2', 'node3']) })
  expect(await some.prepare(now, { purpose: 'plan' })).toMatchObject({ formation: { kind: 'formed' } })
})

test('with --on, the advice about a host without data comes from the member list of the others', async () => {
  const others = memberEntries(of).filter(({ name }) => name !== 'node3')
  const member = (name: string): ObservedHost =>
    host(of, name, { files: whole, space, etcd: etcd(of, name, { members: others }) })
  const now = observed({
    node1: member('node1'),
    node2: member('node2'),
    node3: { ...stopped(of, 'node3', { loaded: false }), formed: undefined },
  })
  const some = await providerOf({ on: new Set(['node3']) })
  await expect(some.prepare(now, { purpose: 'plan' })).rejects.toMatchObject({ next: ['etcd-deploy member add node3'] })
})

test('with --on, auth that another host reports still refuses the change', async () => {
  const refusing = { healthy: false, refusesReads: true, trouble: 'etcdserver: user name is empty' }
  const open = { ...of, tls: { ...of.tls, mode: 'server' as const } }
  const node1 = host(open, 'node1', { files: whole, space, etcd: etcd(open, 'node1', refusing) })
  expect(await refusals(observed({ node1 }), { cluster: open, on: new Set(['node2']) })).toHaveLength(1)
})

test('only a run that starts the members of --on needs a quorum with them', async () => {
  const down = of.nodes.map(({ name }) => [name, { ...stopped(of, name), files: whole, space }] as const)
  const [now, one] = [observed(Object.fromEntries(down)), new Set(['node1'])]
  expect(await refusals(now, { on: one, scope: someMembers })).toMatchObject([{ exitCode: 3 }])
  expect(await refusals(now, { on: one, scope: singleChange })).toEqual([])
})
