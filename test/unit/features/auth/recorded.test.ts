import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterEach, beforeEach, expect, test } from 'vitest'
import { z } from 'zod'

import { usageError } from '#base/errors.ts'
import type { AuthStore } from '#etcd/snapshot/auth-store.ts'
import { noteAuthState } from '#features/auth/note-state.ts'
import type { UserSources } from '#features/auth/restored/decide.ts'
import { currentPasswords, isRecordedOff } from '#features/auth/restored/recorded.ts'
import { storedState } from '#features/auth/stored.ts'
import type { Password } from '#features/auth/users/passwords.ts'
import { storedFile } from '#login/stored-file.ts'
import { createPki } from '#pki/open.ts'
import type { PkiStore } from '#pki/store.ts'
import { recordApplied } from '#session/applied.ts'
import { cluster } from '../../observe/samples.ts'
import { authOf } from './samples.ts'

let folder: string
let store: PkiStore

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'auth-records-'))
  store = await createPki(folder, 'prod', { key: 'ecdsa-p256', subject: {}, caYears: 1, leafDays: 9 }, new Date())
  await form('a')
})
afterEach(() => rmSync(folder, { recursive: true }))

async function form(clusterId: string): Promise<void> {
  await store.records.close(new Date())
  await store.records.rememberFormed({ clusterId, token: clusterId, formedAt: new Date() })
}

const apply = (more: object) => recordApplied(store, { ...cluster(), file: folder, ...more })

test.each<[string, () => Promise<unknown>, boolean]>([
  ['nothing is recorded', async () => {}, false],
  ['no applied inventory had auth', () => apply({}), true],
  ['an older release has applied auth', () => apply({ auth: authOf({}) }), false],
  ['an older release has applied auth before', () => apply({}).then(() => storedState.write(store, {})), false],
  ['it was off at the last reading', () => noteAuthState(store, { isOn: false }), true],
  ['it was turned on', () => apply({}).then(() => noteAuthState(store, { isOn: true })), false],
])('pki/ says that authentication is off if %s', async (_, prepare, isOff) => {
  await prepare()
  expect(await isRecordedOff(store)).toBe(isOff)
})

const missing: Password = { kind: 'missing', error: usageError('not set') }
const usersWith = (hash: string, revision: number, isOn = true): AuthStore => ({
  isOn,
  revision,
  users: new Map([['db', { roles: [], hash }]]),
  roles: new Map(),
})

/** Records that etcd-deploy has set these passwords in turn, and that the users had the last one at revision 10. */
async function set(hashes: string[], clusterId = '10'): Promise<void> {
  const history = hashes.map((hash) => ({ user: 'db', hash, by: 'ana', at: '2026' }))
  await storedFile('password-history.json', z.unknown()).write(store, history)
  await storedState.write(store, { clusterId, passwords: [{ user: 'db', hash: hashes.at(-1) ?? '' }] })
  for (const revision of [10, 20]) await noteAuthState(store, { isOn: true, clusterId, revision })
}

function isCurrent(password: Password, sources: Partial<UserSources> = {}): boolean {
  const all = { data: usersWith('stored', 10), present: undefined, wasOn: undefined, ...sources }
  return currentPasswords(store, all, new Map([['db', password]])).has('db')
}

test('a password that etcd-deploy has set is current in data from then on', async () => {
  expect(isCurrent(missing)).toBe(false)
  await set(['old', 'new'])
  expect([isCurrent(missing), isCurrent(missing, { data: usersWith('stored', 9) })]).toEqual([true, false])
  expect([isCurrent({ kind: 'keep' }), isCurrent({ kind: 'removed' })]).toEqual([false, false])
})

test('the revision proves nothing if an earlier cluster may have had another password', async () => {
  await form('b')
  await set(['old', 'new'], '11')
  expect(isCurrent(missing)).toBe(false)
  // The earlier cluster may have got its password from etcdctl.
  await set(['only'], '11')
  expect(isCurrent(missing)).toBe(false)
})

test('the data that down has left decides about every password', async () => {
  await set(['only'])
  expect(isCurrent({ kind: 'keep' }, { ended: usersWith('stored', 30) })).toBe(true)
  expect(isCurrent(missing, { ended: usersWith('changed', 30) })).toBe(false)
})

test('a password stays if authentication was never on, unless etcd-deploy has replaced it', async () => {
  const off = { wasOn: false, data: usersWith('stored', 1, false) }
  expect(isCurrent({ kind: 'keep' }, off)).toBe(true)
  await set(['old', 'new'])
  expect(isCurrent(missing, off)).toBe(false)
})
