import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterEach, beforeEach, expect, test } from 'vitest'

import { isObservedStopped, membersByCertificate, membersToRecord } from '#desired/recorded-members.ts'
import type { RunEvent } from '#engine/events.ts'
import { closeCluster } from '#features/cluster/down/command.ts'
import type { ObservedHost } from '#observe/state.ts'
import { createPki, openPki } from '#pki/open.ts'
import { replacementProof } from '#pki/replacement-proof.ts'
import { sansOf } from '#pki/sans.ts'
import type { PkiStore } from '#pki/store.ts'
import { formerMemberWarnings, checkFormerMembers, isOfPresentCluster } from '#preflight/members/former-members.ts'
import { forgetHost, parseFormerMemberState } from '#session/forget-former-members.ts'
import { coded } from '../../../facts.ts'
import { errorsOf } from '../../errors-of.ts'
import { away, cluster, etcd, host, memberEntries, stopped } from '../../observe/samples.ts'
import { leafRequest, notBefore } from '../../pki/samples.ts'
import { sampleSession } from '../../session/sample-session.ts'

let dir: string
let store: PkiStore
beforeEach(async () => {
  dir = mkdtempSync(join(tmpdir(), 'ended-members-'))
  store = await createPki(dir, 'prod', { key: 'ecdsa-p256', subject: {}, caYears: 1, leafDays: 9 }, notBefore)
})
afterEach(() => rmSync(dir, { recursive: true }))

const of = cluster()
const others = cluster({ nodes: { node1: { address: '10.0.0.7' }, node4: { address: '10.0.0.4' } } })
const seenAs = (parts: Record<string, ObservedHost>, all = of) => ({
  hosts: new Map(all.nodes.map(({ name }) => [name, parts[name] ?? host(all, name)])),
})

test('lists each member of an ended cluster that may still run, with the command that stops it permanently', async () => {
  await store.records.rememberFormed({ clusterId: 'cc', token: 't', formedAt: notBefore })
  await store.records.close(new Date('2026-11-21T12:00:00Z'), of.nodes.slice(0, 2))
  const [first, second] = formerMemberWarnings(others, store, seenAs({}))
  expect(first).toMatchObject({
    warning: true,
    error: {
      ...coded('ended-member-runs', 'node1', '10.0.0.1', 'may still run', '2026-11-21'),
      next: ['to clean it up, or to forget it if it is dead: etcd-deploy member remove 10.0.0.1'],
    },
  })
  expect(second?.error.message).toContain('node2 (10.0.0.2) may still run')
  // Commands observe the reachable hosts of the inventory themselves.
  expect(formerMemberWarnings(of, store, seenAs({}))).toEqual([])
  expect(formerMemberWarnings(of, store, seenAs({ node1: away }))).toHaveLength(1)
})

const disabled = stopped(of, 'node1', { enabled: false })
test.each<[string, ObservedHost, boolean]>([
  ['stopped and disabled', disabled, true],
  ['stopped, but starts at the next boot', stopped(of, 'node1'), false],
  ['running', host(of, 'node1'), false],
  ['not reached', away, false],
])('a host whose member is %s', (_, on, isStopped) => {
  const [member] = of.nodes
  if (member === undefined) throw new Error('no node')
  expect(isObservedStopped(of, seenAs({ node1: on }), member)).toBe(isStopped)
})

test('a new host with the name of the old one says nothing about the old member', () => {
  const [member] = of.nodes
  if (member === undefined) throw new Error('no node')
  expect(isObservedStopped(others, seenAs({ node1: disabled }, others), member)).toBe(false)
})

test.each([
  ['ActiveState=inactive\nUnitFileState=disabled', 'stopped'],
  ['ActiveState=inactive\nUnitFileState=', 'stopped'],
  ['ActiveState=failed\nUnitFileState=masked', 'stopped'],
  ['ActiveState=inactive\nUnitFileState=enabled', 'runs'],
  ['ActiveState=activating\nUnitFileState=disabled', 'runs'],
  [`ActiveState=activating\nETCD_INITIAL_CLUSTER_TOKEN=t\nrefused ${replacementProof('t')}`, 'refuses'],
  [`ActiveState=activating\nETCD_INITIAL_CLUSTER_TOKEN=new\nrefused ${replacementProof('t')}`, 'runs'],
  ['ActiveState=active\nUnitFileState=enabled\n# Managed by etcd-deploy for cluster prod; changes…', 'runs'],
  ['ActiveState=active\nUnitFileState=enabled\n# Managed by etcd-deploy for cluster other; changes…', 'stopped'],
  ['ActiveState=inactive\nUnitFileState=disabled\n# Managed by etcd-deploy for cluster prod; changes…', 'disabled'],
  ['', undefined],
])('the unit of an old member: %j', (stdout, state) => {
  expect(parseFormerMemberState('prod', stdout)).toBe(state)
})

test.each([
  ['new', 'new', true],
  ['new', 'old', false],
  ['new', 'unknown', false],
  ['new', undefined, false],
  ['old', 'old', false],
  [undefined, undefined, false],
])('after the token old and then %s, a host with %s is of the present cluster: %s', async (token, onHost, expected) => {
  await store.records.rememberFormed({ clusterId: 'cc', token: 'old', formedAt: notBefore })
  await store.records.close(notBefore, of.nodes)
  if (token !== undefined) await store.records.rememberFormed({ clusterId: 'dd', token, formedAt: notBefore })
  expect(isOfPresentCluster(store, onHost === undefined ? '' : `ETCD_INITIAL_CLUSTER_TOKEN=${onHost}\n`)).toBe(expected)
})

/** The parts of a session that commands need here. A member with a guessed address is never contacted. */
function session() {
  const notes: string[] = []
  const emit = (event: RunEvent) => void ('message' in event && notes.push(event.message))
  const all = { ...of, pki: { dir } }
  return { notes, ...sampleSession({ cluster: all, emit }) }
}

test('forgets only the host with the given address if it no longer exists', async () => {
  const [node1, node2] = of.nodes.map((node) => ({ ...node, guessed: true as const }))
  if (node1 === undefined || node2 === undefined) throw new Error('no node')
  await store.records.rememberFormed({ clusterId: 'cc', token: 't', formedAt: notBefore })
  await store.records.close(notBefore, [node1, node2])
  const run = session()
  expect(await forgetHost(run, 'node1')).toBe(false)
  expect(await forgetHost(run, '10.0.0.1')).toBe(true)
  expect(run.notes).toEqual(['10.0.0.1: the member of the ended cluster is no longer recorded'])
  expect((await openPki(dir, 'prod'))?.records.ended.map(({ name }) => name)).toEqual(['node2'])
})

test('a host whose member was removed before the cluster ended is not recorded', async () => {
  const sans = sansOf(['127.0.0.1', '10.0.0.1', '10.0.0.2', '10.0.0.3', '10.0.0.9'])
  await store.issue([{ ...leafRequest({ kind: 'peer', cn: '@members', ...sans }), name: '@members' }])
  await store.records.rememberFormed({ clusterId: 'cc', token: 't', formedAt: notBefore })
  const ended = seenAs(Object.fromEntries(of.nodes.map(({ name }) => [name, stopped(of, name, { enabled: false })])))
  const run = session()
  await closeCluster(run, ended, seenAs({}))
  expect((await openPki(dir, 'prod'))?.records.ended).toEqual([])
  expect(run.notes).toEqual([])
})

test('a host that still has its member of an ended cluster can join after that member is removed', async () => {
  await store.records.rememberFormed({ clusterId: 'old', token: 't', formedAt: notBefore })
  await store.records.close(new Date('2026-11-21T12:00:00Z'), of.nodes.slice(0, 1))
  const formed = { cluster: of.name, clusterId: 'old', token: 't', formedAt: '' }
  const before = seenAs({ node1: host(of, 'node1', { formed }), node2: away, node3: away })
  // Until another cluster is formed, the ended one may be resumed.
  expect(checkFormerMembers(before, store)).toEqual([])
  await store.records.rememberFormed({ clusterId: 'cc', token: 'u', formedAt: notBefore })
  expect(errorsOf(checkFormerMembers(before, store))).toMatchObject([
    { ...coded('ended-member-remains', '2026-11-21'), host: 'node1' },
  ])
  const run = session()
  await closeCluster(run, seenAs({ node1: disabled, node2: away, node3: away }), before)
  const reopened = await openPki(dir, 'prod')
  expect([reopened?.records.formed?.clusterId, reopened?.records.ended, run.notes]).toEqual(['cc', [], []])
})

test('a member that an old inventory lacks stays recorded while etcd lists it', () => {
  const all = cluster({ nodes: Object.fromEntries([1, 2, 3, 4].map((n) => [`node${n}`, { address: `10.0.0.${n}` }])) })
  const entries = memberEntries(all).map((entry) => (entry.id === '' ? { ...entry, id: 'd4' } : entry))
  const lists = (members: typeof entries) =>
    seenAs(
      Object.fromEntries(of.nodes.map(({ name }) => [name, host(of, name, { etcd: etcd(of, name, { members }) })])),
    )
  const names = (members: typeof entries) => membersToRecord(of, lists(members), all.nodes).map(({ name }) => name)
  expect(names(entries)).toEqual(['node1', 'node2', 'node3', 'node4'])
  expect(names(entries.slice(0, 3))).toEqual(['node1', 'node2', 'node3'])
})

test('without a list, peer certificates provide the names and addresses of members', async () => {
  const peer = (name: string, addresses: string[]) => ({
    ...leafRequest({ kind: 'peer', cn: name, ...sansOf(['localhost', '127.0.0.1', '::1', ...addresses]) }),
    name,
  })
  await store.issue([peer('node1', ['10.0.0.1']), peer('node2', ['10.0.0.2', '192.0.2.9'])])
  const found = membersByCertificate(others, store).map(({ name, peer: { address }, ssh }) => [name, address, ssh.host])
  expect(found).toEqual([
    ['node1', '10.0.0.1', '10.0.0.1'],
    ['node2', '10.0.0.2', '10.0.0.2'],
  ])
  await store.issue([peer('@members', ['10.0.0.5'])])
  expect(membersByCertificate(others, store).at(-1)).toMatchObject({ name: '10.0.0.5', guessed: true })
})
