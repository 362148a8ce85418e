import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterEach, beforeEach, expect, test } from 'vitest'

import { createPki, openPki } from '#pki/open.ts'
import { parsePkiState, withRecordedMembers, type RecordedMember, type State } from '#pki/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { cluster } from '../observe/samples.ts'
import { notBefore } from './samples.ts'

let dir: string
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'recorded-members-'))
})
afterEach(() => rmSync(dir, { recursive: true }))

const members: RecordedMember[] = cluster().nodes
const [node1] = members
const named = (found: readonly { name: string }[] | undefined) => found?.map(({ name }) => name)

async function formed(): Promise<PkiStore> {
  const store = await createPki(dir, 'prod', { key: 'ecdsa-p256', subject: {}, caYears: 1, leafDays: 9 }, notBefore)
  await store.records.rememberFormed({ clusterId: 'cc', token: 't', formedAt: notBefore })
  return store
}

async function reopened(): Promise<PkiStore> {
  const store = await openPki(dir, 'prod')
  if (store === undefined) throw new Error('no pki')
  return store
}

const path = (store: PkiStore): string => join(dir, 'prod', String(store.revision), 'cluster.json')

test('keeps members of an ended cluster until each was seen stopped', async () => {
  const store = await formed()
  await store.records.recordMembers(members)
  await store.records.recordMembers(members)
  expect(store.revision).toBe(3)
  expect((await reopened()).records.ended).toEqual([])
  await store.records.close(notBefore, members.slice(1))
  expect(named((await reopened()).records.ended)).toEqual(['node2', 'node3'])
  await store.records.forgetEnded(({ name }) => name === 'node2')
  expect((await reopened()).records.ended).toMatchObject([{ name: 'node3', closedAt: notBefore.toISOString() }])
})

test('forgets a member of an ended cluster if a member of the next cluster has its address', async () => {
  const store = await formed()
  await store.records.recordMembers(members)
  await store.records.close(notBefore)
  await store.records.rememberFormed({ clusterId: 'dd', token: 'u', formedAt: notBefore })
  if (node1 === undefined) throw new Error('no node')
  await store.records.recordMembers([node1, { ...node1, name: 'node2', peer: { ...node1.peer, address: '10.9.9.9' } }])
  expect(named(store.records.ended)).toEqual(['node2', 'node3'])
})

test('opens the state of an earlier release, which lacks this list', () => {
  const text = `{"version":2,"cluster":"prod","revision":4,"ca":{"issues":1,"trusted":[1]},"authorities":[{"generation":1,"revision":1}],
    "leaves":[],"revoked":[],"crl":1,"formed":{"clusterId":"cc","token":"t","formedAt":"2026-01-01T00:00:00Z"},
    "closed":[{"clusterId":"bb","token":"s","formedAt":"2025-01-01T00:00:00Z","closedAt":"2025-06-01T00:00:00Z"}]}`
  const state = parsePkiState(text, 'cluster.json', 'prod')
  expect(state.formed?.members).toBeUndefined()
  expect(named(withRecordedMembers(state, members)?.formed?.members)).toEqual(['node1', 'node2', 'node3'])
})

/** Reads the file and ends a cluster as an earlier release does, which keeps unknown keys. */
function closedBefore(text: string): State {
  const state = JSON.parse(text) as State
  const { formed: open, ...rest } = state
  if (open === undefined) throw new Error('nothing is open')
  return { ...rest, closed: [...state.closed, { ...open, closedAt: notBefore.toISOString() }] }
}

test('members of a cluster that an earlier release has ended may still run', async () => {
  const store = await formed()
  await store.records.recordMembers(members)
  writeFileSync(path(store), JSON.stringify(closedBefore(readFileSync(path(store), 'utf8'))))
  expect(named((await reopened()).records.ended)).toEqual(['node1', 'node2', 'node3'])
})
