import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterEach, beforeEach, expect, test, vi } from 'vitest'

import { usageError } from '#base/errors.ts'
import { Secret } from '#base/secret.ts'
import type { Preparing } from '#desired/additions.ts'
import { isNewCluster, noteNewCluster } from '#features/auth/new-cluster.ts'
import {
  tokenKeyInPki,
  lacksTokenKey,
  makeTokenKey,
  takeTokenKey,
  tokenAdditions,
} from '#features/auth/tokens/token-key.ts'
import { comparePasswords, recordedHashes, recordingPasswords } from '#features/auth/users/passwords.ts'
import type { ObservedState } from '#observe/state.ts'
import type { PkiStore } from '#pki/store.ts'
import { cluster, host } from '../../observe/samples.ts'
import { authOf } from './samples.ts'

let store: PkiStore
beforeEach(() => {
  store = { folder: mkdtempSync(join(tmpdir(), 'auth-')), records: { formed: { token: 'one' } } } as PkiStore
})
afterEach(() => rmSync(store.folder, { recursive: true }))

const set = (password: string | undefined, clusterId = '1', change = async () => {}): Promise<void> =>
  recordingPasswords(store, clusterId, new Map([['u', password ? new Secret(password) : 'none']]), change)
const killed = (): Promise<void> => Promise.reject(new Error('killed'))

async function kindOf(password: string | undefined, clusterId = '1', isAllowed = false): Promise<string | undefined> {
  const auth = authOf({ users: { u: { roles: [], password: { env: 'X' } } } })
  const reveal = async () => (password === undefined ? Promise.reject(usageError('not set')) : new Secret(password))
  return (await comparePasswords(auth, store, clusterId, { reveal, allowsOld: () => isAllowed })).get('u')?.kind
}

test('a password is compared with its salted hash, which counts only for the same cluster', async () => {
  const secret = new Secret('Pa55word')
  await recordingPasswords(store, '1', new Map(['u', 'v'].map((user) => [user, secret])), async () => {})
  const kinds = [kindOf('Pa55word'), kindOf('other'), kindOf('Pa55word', '2'), kindOf(undefined)]
  expect(await Promise.all(kinds)).toEqual(['same', 'changed', 'unrecorded', 'missing'])
  expect(new Set(recordedHashes(store, '1').values()).size).toBe(2)
  const path = join(store.folder, 'auth/state.json')
  expect([readFileSync(path, 'utf8').includes('Pa55word'), statSync(path).mode & 0o777]).toEqual([false, 0o600])
  await expect(set('Pa55word', '1', killed)).rejects.toThrow('killed')
  expect(await kindOf('Pa55word')).toBe('unrecorded')
})

test('every earlier password is recognised, also in a restored cluster, until it is set again', async () => {
  for (const password of ['one', 'two', 'three']) await set(password)
  const kinds = [kindOf('one'), kindOf('two', '2'), kindOf('three', '2'), kindOf('four'), kindOf('one', '1', true)]
  expect(await Promise.all(kinds)).toEqual(['replaced', 'replaced', 'unrecorded', 'changed', 'changed'])
  await set('one')
  expect([await kindOf('one', '2'), await kindOf('three')]).toEqual(['unrecorded', 'replaced'])
})

test('an interrupted change counts, and so does the password that an older release has set', async () => {
  await set('one')
  rmSync(join(store.folder, 'auth/password-history.json'))
  await expect(set('two', '1', killed)).rejects.toThrow('killed')
  expect([await kindOf('one'), await kindOf('two')]).toEqual(['replaced', 'unrecorded'])
})

test('a password that was taken from its user counts as replaced', async () => {
  await set('one')
  await recordingPasswords(store, '1', new Map([['u', 'removed']]), async () => {})
  expect(await kindOf('one')).toBe('replaced')
})

test('a deleted user can come back with its last password, but not with an earlier one', async () => {
  for (const password of ['one', 'two', undefined]) await set(password)
  expect([await kindOf('one'), await kindOf('two')]).toEqual(['replaced', 'unrecorded'])
})

test.each(['', ' a', 'a\nb', 'a\0', 'ü'.repeat(37)])('the password %j is invalid', async (password) => {
  expect(await kindOf(password)).toBe('invalid')
})

const of = cluster({ auth: {}, tls: {} })
const nothing: ObservedState = { hosts: new Map() }
const facts = (kind: 'bootstrap' | 'formed', token: string, more: Partial<Preparing> = {}): Preparing => {
  const formation = { kind, token, clusterId: undefined }
  return { cluster: of, store, formation, observed: nothing, mayWrite: true, isRestore: false, ...more }
}
const runningWith = (environment: Record<string, string> = {}): ObservedState => ({
  hosts: new Map([['node1', host(of, 'node1', { process: { executable: '', upS: 1, environment } })]]),
})

test('only a bootstrap makes a key for tokens, and only its own cluster uses it', async () => {
  expect(await tokenAdditions(facts('formed', 'one'))).toBeUndefined()
  const made = await tokenAdditions(facts('bootstrap', 'one'))
  expect(made?.environment['ETCD_AUTH_TOKEN']).toMatch(/^jwt,priv-key=\/etc\/etcd\/tls\/token.key,/)
  for (const kind of ['bootstrap', 'formed'] as const) expect(await tokenAdditions(facts(kind, 'one'))).toEqual(made)
  expect(await tokenAdditions(facts('formed', 'two'))).toBeUndefined()
  expect(await tokenAdditions(facts('bootstrap', 'two'))).not.toEqual(made)
})

test('members may run with an earlier key, but not with one that pki/ does not know', async () => {
  const observed = runningWith((await tokenAdditions(facts('bootstrap', 'one')))?.environment)
  const path = join(store.folder, 'auth/token-key.json')
  const oldCopy = readFileSync(path)
  await makeTokenKey(of, store, 'one', observed)
  const next = runningWith((await tokenAdditions(facts('formed', 'one', { observed })))?.environment)
  writeFileSync(path, oldCopy)
  await expect(tokenAdditions(facts('formed', 'one', { observed: next }))).rejects.toMatchObject({
    code: 'token-key-unknown',
  })
})

test('a lost key is taken from the hosts only if all members use it', async () => {
  const made = await tokenAdditions(facts('bootstrap', 'one'))
  const key = new Secret(tokenKeyInPki(of, store, 'one', undefined) ?? '')
  const observed = runningWith(made?.environment)
  const mixed = { hosts: new Map(observed.hosts).set('node2', host(of, 'node2')) }
  for (const [hosts, isTaken] of [
    [observed, true],
    [mixed, false],
  ] as const) {
    rmSync(join(store.folder, 'auth/token-key.json'))
    expect(await takeTokenKey(of, store, hosts, [new Secret('forged'), key])).toBe(isTaken)
    expect(lacksTokenKey(of, store, hosts)).toBe(false)
    expect(tokenKeyInPki(of, store, '', hosts) === key.reveal()).toBe(isTaken)
  }
})

test.each([{ version: '3.3.25' }, { settings: { 'auth-token': 'simple' } }])('%j gets no key', async (parts) => {
  expect(
    await tokenAdditions(facts('bootstrap', 'one', { cluster: cluster({ auth: {}, tls: {}, ...parts }) })),
  ).toBeUndefined()
})

test.each([
  ['bootstrap', 'one', {}, true],
  ['bootstrap', 'one', { isRestore: true }, false],
  ['bootstrap', 'one', { mayWrite: false }, false],
  ['bootstrap', 'ended', {}, false],
  ['formed', 'one', {}, false],
] as const)(
  'after a %s with the token %s and %j, up may turn authentication on: %s',
  async (kind, token, more, may) => {
    await noteNewCluster(facts(kind, token, more))
    expect(isNewCluster(store, nothing)).toBe(may)
  },
)

test('the stored hashes are read no more often for many users than for one', async () => {
  const readsFor = async (count: number): Promise<number> => {
    const names = Array.from({ length: count }, (_, index) => `u${index}`)
    const secret = new Secret(`one of ${count}`)
    const auth = authOf({
      users: Object.fromEntries(names.map((name) => [name, { roles: [], password: { env: 'X' } }])),
    })
    const folder = vi.fn<() => string>(() => store.folder)
    const counting = Object.defineProperty({}, 'folder', { get: folder }) as PkiStore
    await comparePasswords(auth, counting, '1', { reveal: async () => secret, allowsOld: () => false })
    await recordingPasswords(counting, '1', new Map(names.map((name) => [name, secret])), async () => {})
    expect([...recordedHashes(store, '1').keys()]).toEqual(names)
    return folder.mock.calls.length
  }
  expect(await readsFor(1)).toBe(await readsFor(3))
})
