import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import { rotating } from '#features/certificates/rotate/change.ts'
import { removing } from '#features/members/removal-checks.ts'
import type { Cluster } from '#inventory/model.ts'
import type { ObservedHost, ObservedState } from '#observe/state.ts'
import { readCertificates, signedBy } from '#pki/certificate.ts'
import { createPki, openPki } from '#pki/open.ts'
import type { ProviderOptions } from '#session/stages/cluster-change.ts'
import { EtcdProvider } from '#session/stages/etcd-provider.ts'
import { singleChange, wholeInventory } from '#session/stages/scope.ts'
import { openState } from '#state/state.ts'
import { coded } from '../../facts.ts'
import { away, cluster, etcd, host, memberEntries, stopped } from '../observe/samples.ts'

const dir = join(mkdtempSync(join(tmpdir(), 'removal-')), 'pki')
const of: Cluster = { ...cluster({ binaries: { installed: '/usr/bin' } }), pki: { dir } }
const rest: Cluster = { ...of, nodes: of.nodes.slice(0, 2) }
const node3 = of.nodes[2]!
const leaves = { name: 'node3', id: 'c3', node: node3 }
const addresses = (name: string) => [
  { address: of.nodes.find((node) => node.name === name)?.peer.address ?? '', device: 'eth0' },
]
const whole = new Map(
  ['', '/snap', '/wal', '/usr/bin/etcd', '/usr/bin/etcdctl'].map((path) => [
    path.startsWith('/usr') ? path : `/var/lib/etcd/member${path}`,
    { type: 'directory' as const, mode: 0o700, owner: 'etcd', group: 'etcd', size: 1, modifiedS: 1 },
  ]),
)
const space = new Map([['/var/lib/etcd', { freeKiB: 99_999_999, fileSystem: 'ext2/ext3' }]])

function observed(members = memberEntries(of), hosts: Record<string, ObservedHost> = {}): ObservedState {
  const all = of.nodes.map(({ name }): [string, ObservedHost] => [
    name,
    hosts[name] ??
      host(of, name, { etcd: etcd(of, name, { members }), files: whole, addresses: addresses(name), space }),
  ])
  return { hosts: new Map(all) }
}

async function providerOf(options: Partial<ProviderOptions>): Promise<EtcdProvider> {
  const { signal } = new AbortController()
  return EtcdProvider.open(
    { cluster: rest, emit: () => {}, signal, scope: singleChange, ...options },
    openState(options.cluster ?? rest),
  )
}

async function refusals(
  now: ObservedState,
  options: Partial<ProviderOptions> = { ...removing(leaves), withoutUnreachable: true },
) {
  const provider = await providerOf(options)
  return provider.check(now).flatMap(({ error, warning }) => (warning === undefined ? error : []))
}

test.each<[string, ObservedState]>([
  ['all members are healthy', observed()],
  ['its host is unreachable', observed(undefined, { node3: away })],
  ['its data is lost', observed(undefined, { node3: stopped(of, 'node3') })],
  ['etcd has removed it already', observed(memberEntries(rest), { node3: stopped(of, 'node3') })],
])('a member can be removed if %s, and only the others have a desired state', async (_, now) => {
  expect(await refusals(now)).toEqual([])
  const provider = await providerOf({ leaves, withoutUnreachable: true })
  const desired = await provider.prepare(now, { purpose: 'plan' })
  expect([...(desired?.members.keys() ?? [])]).toEqual(['node1', 'node2'])
  expect(desired?.leaves).toEqual(leaves)
  expect(desired?.members.get('node1')?.env.content).toMatchObject({ kind: 'bytes' })
  const { content } = desired!.members.get('node1')!.env
  const text = content.kind === 'bytes' ? Buffer.from(content.bytes).toString() : ''
  expect(text).toContain('ETCD_INITIAL_CLUSTER=node1=http://10.0.0.1:2380,node2=http://10.0.0.2:2380\n')
})

test('the desired state has no removed member, even if the inventory still has it', async () => {
  const provider = await providerOf({ cluster: of, leaves, withoutUnreachable: true })
  const desired = await provider.prepare(observed(), { purpose: 'plan' })
  expect(desired?.cluster.nodes).toEqual(rest.nodes)
})

test.each([
  ['first', 1],
  ['second', 2],
])(
  'at the %s pause of a CA rotation, the others trust both CAs and have certificates of the current one',
  async (_, ca) => {
    const pki = { dir: join(mkdtempSync(join(tmpdir(), 'removal-')), 'pki') }
    const tls = { ...of.tls, mode: 'mutual' } as const
    const notBefore = new Date()
    const store = await createPki(pki.dir, of.name, tls, notBefore)
    await store.beginCa({ from: 'new', key: tls.key, subject: {}, years: 1, notBefore })
    await store.issueFrom(ca)
    const provider = await providerOf({
      cluster: { ...rest, pki, tls },
      leaves,
      ...rotating({ from: 1, to: { from: 'imported' } }),
    })
    const secure = memberEntries(of).map((member) => ({
      ...member,
      peerUrls: member.peerUrls.map((url) => url.replace('http:', 'https:')),
    }))
    const desired = await provider.prepare(observed(secure), { purpose: 'apply' })
    const files = desired?.members.get('node1')?.certificates.flatMap((group) => group.files) ?? []
    const certificatesAt = (path: string) => {
      const content = files.find((file) => file.path.endsWith(path))?.content
      return readCertificates(content?.kind === 'bytes' ? Buffer.from(content.bytes).toString() : '')
    }
    const { peerCa, peerCert } = layoutOf(of)
    expect(certificatesAt(peerCa)).toHaveLength(2)
    expect(signedBy(certificatesAt(peerCert)[0]!, store.ca(ca))).toBe(true)
    expect((await openPki(pki.dir, of.name))?.trusted).toEqual([1, 2])
  },
)

test('the host of a removed member is probed only if its address is known', async () => {
  const known = await providerOf({ leaves })
  expect(known.probes('node3', 'during changes').map(({ name }) => name)).toEqual(['host', 'etcd'])
  const unknown = await providerOf({ leaves: { name: 'node3', id: 'c3' } })
  expect(unknown.probes('node3')).toEqual([])
})

test('a removal is refused if too few other members are healthy, also when it resumes', async () => {
  const now = observed(undefined, { node2: { ...stopped(of, 'node2'), files: whole } })
  const [error] = await refusals(now)
  expect(error).toMatchObject({ exitCode: 3, answered: 'the others must have 2 healthy, 1 are (not healthy: node2)' })
  // After etcd has removed the member, the others no longer matter.
  const two = memberEntries(rest)
  const node1After = host(of, 'node1', {
    etcd: etcd(of, 'node1', { members: two }),
    addresses: addresses('node1'),
    space,
  })
  const left = observed(two, { node1: node1After, node2: { ...stopped(of, 'node2'), files: whole }, node3: away })
  expect((await refusals(left)).map(({ message }) => message)).not.toContainEqual(expect.stringContaining('removed'))
})

test('a removal ignores another member that is not in the inventory, but up refuses it', async () => {
  const members = [
    ...memberEntries(of),
    { id: 'd4', name: 'old', peerUrls: ['http://x:2380'], clientUrls: [], isLearner: false },
  ]
  const leaving = await providerOf({ leaves })
  expect(await leaving.prepare(observed(members), { purpose: 'plan' })).toBeDefined()
  const up = await providerOf({ cluster: of, scope: wholeInventory })
  await expect(up.prepare(observed(members), { purpose: 'plan' })).rejects.toMatchObject({
    ...coded('member-not-in-inventory', 'old'),
    next: expect.arrayContaining(['or, if the member is no longer needed: etcd-deploy member remove old']) as string[],
  })
})

test('up warns about a removed member whose host is not cleaned up, unless the host belongs to another node now', async () => {
  const tls = { key: 'ecdsa-p256', subject: {}, caYears: 10, leafDays: 365 } as const
  await createPki(dir, of.name, tls, new Date())
  const store = await openPki(dir, of.name)
  await store?.records.rememberLeft({ node: node3, memberId: 'c3', since: '2026-11-20T10:00:00Z' })
  const warnings = async (of_: Cluster, now: ObservedState) => {
    const provider = await providerOf({ cluster: of_, scope: wholeInventory })
    return provider.check(now).filter(({ error }) => error.host === 'node3' && error.code === 'host-not-cleaned')
  }
  const left = observed(memberEntries(rest), { node3: away })
  const [problem] = await warnings(rest, left)
  expect(problem).toMatchObject({ warning: true, error: { code: 'host-not-cleaned' } })
  expect(problem?.isNote).toBeUndefined()
  expect(problem?.error.message).toContain('2026-11-20')
  // Every command repeats this warning, so it has no script.
  expect(problem?.error.next).toEqual([
    'once the host answers: etcd-deploy member remove node3',
    expect.stringMatching(/by hand: etcd-deploy member remove [\d.]+$/),
  ])
  // No warning if etcd still has the member, or if the inventory has its node or its address again.
  expect(await warnings(rest, observed())).toEqual([])
  expect(await warnings(of, left)).toEqual([])
  expect(await warnings({ ...rest, nodes: [...rest.nodes, { ...node3, name: 'node4' }] }, left)).toEqual([])
})
