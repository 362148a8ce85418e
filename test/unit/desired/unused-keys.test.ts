import { rmSync } from 'node:fs'

import { expect, onTestFinished, test, vi } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import { hostAdminLeaf } from '#desired/admin-certificates.ts'
import { leafRequests } from '#desired/certificate-requests.ts'
import { ClusterPki } from '#desired/cluster-pki.ts'
import type { ClusterPkiOptions } from '#desired/due-certificates.ts'
import { unwantedKeys } from '#desired/unused-keys.ts'
import type { Cluster } from '#inventory/model.ts'
import { withoutNode } from '#inventory/without-node.ts'
import { withMemberList } from '#observe/members.ts'
import type { ObservedHost, ObservedState } from '#observe/state.ts'
import { backdated } from '#pki/backdated.ts'
import { requestLabel } from '#pki/signer/request.ts'
import { openState } from '#state/state.ts'
import { deploy, onController, storeOf, withFile, type Deployed } from '../observe/deployed-hosts.ts'
import { away, cluster, host } from '../observe/samples.ts'

const formation = { kind: 'formed', token: 't', clusterId: 'cc' } as const
const everything = { kinds: new Set(['server', 'peer', 'client'] as const) }
const keysOf = (node: string): string[] => [`admin@${node} (client)`, `${node} (peer)`, `${node} (server)`]
const ofShared = ['@members (peer)', '@members (server)']
const none = { unused: [], inUse: [], foreign: [] }

function newCluster(tls: object = {}): Cluster {
  return onController(cluster({ tls: { mode: 'mutual', clients: { app: { cn: 'app' } }, ...tls } }), 'none')
}

/** Issues what a run would issue, and returns those certificates. */
async function issue(
  of: Cluster,
  observed: ObservedState,
  options: Partial<ClusterPkiOptions> = {},
): Promise<string[]> {
  const pki = new ClusterPki({ cluster: of, state: openState(of), emit: () => {}, ...options })
  const store = (await pki.open()) ?? expect.fail()
  const count = store.issued.length
  await pki.write(store, observed, formation)
  return store.issued.slice(count).map(requestLabel).toSorted()
}

async function unwanted(of: Cluster, observed: ObservedState) {
  const { unused, inUse, foreign } = unwantedKeys(of, await storeOf(of), observed)
  const labels = (leaves: typeof unused): string[] => leaves.map(requestLabel).toSorted()
  return { unused: labels(unused), inUse: labels(inUse), foreign: labels(foreign) }
}

function withHost({ hosts }: ObservedState, name: string, observed: ObservedHost): ObservedState {
  return { hosts: new Map(hosts).set(name, observed) }
}

const withoutNode3 = (observed: ObservedState): ObservedState =>
  withMemberList(observed, (members) => members.filter(({ name }) => name !== 'node3'))

/** Hosts as 1.4.0 leaves them: all have the controller's admin certificate. */
async function deployWithSharedAdmin(of: Cluster): Promise<Deployed> {
  const notBefore = backdated(Date.now())
  const store = await openState(of).createPki(of.tls, notBefore)
  const modern = await deploy(onController(of, 'none'))
  const requests = leafRequests(of, modern.hosts).filter(({ name }) => !name.startsWith('admin@'))
  await store.issue(requests.map((request) => ({ ...request, notBefore })))
  await store.records.rememberFormed({ ...formation, formedAt: notBefore })
  const { serverCert, peerCert, adminCert } = layoutOf(of)
  return of.nodes.reduce((before, { name }) => {
    const server = withFile(before, name, serverCert, store.leaf(name, 'server')?.certificate.pem)
    const peer = withFile(server, name, peerCert, store.leaf(name, 'peer')?.certificate.pem)
    return withFile(peer, name, adminCert, hostAdminLeaf(store, name)?.certificate.pem)
  }, modern)
}

test('each host of a new cluster has an admin key of its own, and nothing is to be revoked', async () => {
  const of = newCluster()
  const observed = await deploy(of)
  const keys = [...observed.hosts.values()].map(({ files }) => files.get(layoutOf(of).adminKey)?.text)
  const ofController = (await storeOf(of)).leaf('admin', 'client')?.key.reveal()
  expect(new Set([...keys, ofController, undefined]).size).toBe(5)
  expect([await issue(of, observed), await unwanted(of, observed)]).toEqual([[], none])
})

test('a replaced certificate is unused only when its host has the next one, and that of a client never', async () => {
  const of = newCluster()
  const before = await deploy(of)
  await issue(of, before, { renewal: everything })
  expect((await unwanted(of, before)).unused).toEqual(['admin (client)'])
  const after = await deploy(of)
  const mixed = withHost(withHost(after, 'node2', before.hosts.get('node2') ?? away), 'node3', away)
  expect((await unwanted(of, mixed)).unused).toEqual(['admin (client)', ...keysOf('node1')])
})

test('the keys of a node are unused once neither the inventory nor etcd has it', async () => {
  const of = newCluster()
  const observed = await deploy(of)
  const smaller = withoutNode(of, 'node3')
  expect(await unwanted(smaller, observed)).toEqual(none)
  expect(await unwanted(of, withoutNode3(observed))).toEqual(none)
  const silent = { hosts: new Map(of.nodes.map(({ name }) => [name, host(of, name, { etcd: undefined })])) }
  expect(await unwanted(smaller, silent)).toEqual(none)
  expect((await unwanted(smaller, withoutNode3(observed))).unused).toEqual(keysOf('node3'))
  expect(unwantedKeys(smaller, await storeOf(of), withoutNode3(observed), ['node3'])).toEqual(none)
})

test.each([
  { certificates: 'each', replaced: keysOf('node2') },
  { certificates: 'shared', replaced: [...ofShared, 'admin@node2 (client)'] },
])('a reinstalled host gets new keys, with $certificates', async ({ certificates, replaced }) => {
  const of = newCluster({ certificates })
  const observed = await deploy(of)
  const { clock, addresses } = observed.hosts.get('node2') ?? expect.fail()
  const blank = host(of, 'node2', { clock, addresses, formed: undefined, process: undefined, etcd: undefined })
  expect(await issue(of, withHost(observed, 'node2', blank))).toEqual(replaced)
  expect(await unwanted(of, await deploy(of))).toEqual({ ...none, unused: replaced })
})

test('a copy of a host that joins at another address gets new keys, also the admin key', async () => {
  const of = newCluster()
  const observed = await deploy(of)
  const nodes = of.nodes.map((node) =>
    node.name === 'node2' ? { ...node, peer: { ...node.peer, address: '10.9.9.9' } } : node,
  )
  expect(await issue(of, observed, { joins: 'node2' })).toEqual([])
  expect(await issue({ ...of, nodes }, observed, { joins: 'node2' })).toEqual(keysOf('node2'))
})

test('a replaced certificate that has expired needs no revocation', async () => {
  const of = newCluster()
  await deploy(of)
  const store = await storeOf(of)
  const request = leafRequests(of, new Map()).find(({ name }) => name === 'admin') ?? expect.fail()
  await store.issue([{ ...request, days: 1, notBefore: backdated(Date.now()) }])
  await store.issue([{ ...request, notBefore: backdated(Date.now()) }])
  const observed = await deploy(of)
  const unused = async (): Promise<number> => unwantedKeys(of, await storeOf(of), observed).unused.length
  expect(await unused()).toBe(2)
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 2 * 86_400_000 })
  onTestFinished(() => void vi.useRealTimers())
  expect(await unused()).toBe(1)
})

test.each([
  { leaves: { name: 'node3', id: 'c3' }, replaced: ofShared },
  { leaves: { name: 'node3', id: 'c3', rejoins: true as const }, replaced: [] },
])('while another node joins, the departure of $leaves replaces $replaced', async ({ leaves, replaced }) => {
  const of = newCluster({ certificates: 'shared' })
  const observed = withoutNode3(await deploy(of))
  expect(await issue(of, observed, { joins: 'node2', leaves })).toEqual(expect.arrayContaining(replaced))
  expect((await storeOf(of)).records.leftBehind.length > 0).toBe(replaced.length > 0)
})

test('a shared certificate stays while a member that did not answer needs it, and is named', async () => {
  const of = newCluster({ certificates: 'shared' })
  const observed = withHost(withoutNode3(await deploy(of)), 'node2', away)
  const smaller = withoutNode(of, 'node3')
  await issue(smaller, observed, { leaves: { name: 'node3', id: 'c3' } })
  expect(await unwanted(smaller, observed)).toEqual({ ...none, unused: ['admin@node3 (client)'], inUse: ofShared })
})

test('hosts that share the admin key get their own, and then the shared one is unused', async () => {
  const of = newCluster()
  const before = await deployWithSharedAdmin(of)
  expect(await issue(of, before)).toEqual(['admin (client)', ...of.nodes.map(({ name }) => `admin@${name} (client)`)])
  expect(await unwanted(of, before)).toEqual(none)
  expect((await unwanted(of, await deploy(of))).unused).toEqual(['admin (client)'])
})

test('without the key of the CA, a run keeps the shared admin key and warns', async () => {
  const of = newCluster()
  const before = await deployWithSharedAdmin(of)
  rmSync(`${(await storeOf(of)).folder}/1/ca.key`)
  const types: string[] = []
  expect(await issue(of, before, { emit: ({ type }) => void types.push(type) })).toEqual([])
  expect(types).toEqual(['warning'])
  expect(hostAdminLeaf(await storeOf(of), 'node1')?.name).toBe('admin')
})
