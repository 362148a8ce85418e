import { hash } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { compare } from 'bcryptjs'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'

import { usageError } from '#base/errors.ts'
import { Secret } from '#base/secret.ts'
import type { KvClient } from '#etcd/kv/client.ts'
import { hasPassword } from '#features/auth/logins/accepted.ts'
import { bcryptHash, matches } from '#features/auth/restored/hashes.ts'
import { emptyAuth } from '#features/auth/users/compare.ts'
import { authDifferences } from '#features/auth/users/differences.ts'
import { recordGroups } from '#features/auth/users/password-groups.ts'
import { comparePasswords, recordingPasswords, secretsIn, type Passwords } from '#features/auth/users/passwords.ts'
import { phasesOf } from '#features/auth/users/send-many.ts'
import type { Cluster, RevealSecret } from '#inventory/model.ts'
import { scrypt } from '#login/scrypt.ts'
import type { PkiStore } from '#pki/store.ts'
import { secretReader, setInventoryOf } from '#session/secrets.ts'
import { authOf } from './samples.ts'

vi.mock('#login/scrypt.ts', () => ({
  scrypt: vi.fn<typeof scrypt>(async (password, salt) => hash('sha256', `${salt} ${password}`, 'buffer')),
}))
vi.mock('bcryptjs', () => ({
  hash: async () => `$2b$10$${hash('sha256', String(Math.random())).slice(0, 53)}`,
  compare: vi.fn<() => Promise<boolean>>(async () => false),
}))

const names = Array.from({ length: 2000 }, (_, index) => `u${index}`)
const auth = authOf({ users: Object.fromEntries(names.map((name) => [name, { roles: [], password: { env: name } }])) })

let store: PkiStore
beforeEach(() => {
  store = { folder: mkdtempSync(join(tmpdir(), 'auth-')) } as PkiStore
})
afterEach(() => rmSync(store.folder, { recursive: true }))

/** Compares as a new run does. Each user has its name as password, unless `others` has another one, or none. */
function compareWith(others: Record<string, string | undefined> = {}): Promise<Passwords> {
  vi.mocked(scrypt).mockClear()
  const reveal: RevealSecret = async (source) => {
    const name = source.from === 'env' ? source.name : ''
    const password = name in others ? others[name] : name
    if (password === undefined) throw usageError('not set')
    return new Secret(password)
  }
  return comparePasswords(auth, store, '1', { reveal, allowsOld: () => false })
}

/** Records passwords as `up` does after it has set those of `users`. */
async function record(passwords: Passwords, users: readonly string[]): Promise<void> {
  const secrets = secretsIn(passwords)
  await recordingPasswords(
    store,
    '1',
    new Map(users.map((user) => [user, secrets.get(user) ?? 'none'])),
    async () => {},
  )
  await recordGroups(store, auth, secrets)
}

const slowHashes = (): number => vi.mocked(scrypt).mock.calls.length

function unlikeRecorded(passwords: Passwords): Record<string, string> {
  return Object.fromEntries(
    [...passwords].flatMap(([user, { kind }]) => (kind === 'same' || user === 'root' ? [] : [[user, kind]])),
  )
}

test('unchanged passwords cost one slow hash together, and a changed one is found with few', async () => {
  await record(await compareWith(), names)
  expect(slowHashes()).toBeLessThan(1.15 * names.length)

  expect(unlikeRecorded(await compareWith())).toEqual({})
  expect(slowHashes()).toBe(1)

  expect(unlikeRecorded(await compareWith({ u7: undefined }))).toEqual({ u7: 'missing' })
  expect(slowHashes()).toBeLessThan(50)
  expect(unlikeRecorded(await compareWith({ u1: 'u2', u2: 'u1' }))).toEqual({ u1: 'changed', u2: 'changed' })

  const changed = await compareWith({ u7: 'new' })
  expect(unlikeRecorded(changed)).toEqual({ u7: 'changed' })
  await record(changed, ['u7'])
  expect(slowHashes()).toBeLessThan(50)

  expect(unlikeRecorded(await compareWith({ u7: 'new' }))).toEqual({})
  expect(slowHashes()).toBe(1)
  expect(unlikeRecorded(await compareWith())).toEqual({ u7: 'replaced' })
})

test('no group vouches for a password that was not set, or that another release has replaced', async () => {
  await record(await compareWith(), names)
  // The change of u8 is declined.
  await record(await compareWith({ u7: 'new', u8: 'new' }), ['u7'])
  expect(unlikeRecorded(await compareWith({ u7: 'new', u8: 'new' }))).toEqual({ u8: 'changed' })

  await record(await compareWith({ u7: 'new' }), [])
  await recordingPasswords(store, '1', new Map([['u9', new Secret('new')]]), async () => {})
  expect(unlikeRecorded(await compareWith({ u7: 'new' }))).toEqual({ u9: 'replaced' })
})

test('a run tests a login once for each revision of the users, and always if etcd shows none', async () => {
  const acceptsLogin = vi.fn<KvClient['acceptsLogin']>(async () => true)
  const password = new Secret('any')
  for (const revision of [{ revision: 1 }, { revision: 1 }, { revision: 2 }, {}, {}])
    await hasPassword({ acceptsLogin } as unknown as KvClient, { ...emptyAuth, ...revision }, 'u', password)
  expect(acceptsLogin).toHaveBeenCalledTimes(4)
})

test('a restore runs bcrypt once for each password and hash, and gives no two users the same hash', async () => {
  const password = new Secret('any')
  const [one, again, other] = [
    await bcryptHash('u', password),
    await bcryptHash('u', password),
    await bcryptHash('v', password),
  ]
  expect([again === one, other === one, await matches(password, one)]).toEqual([true, false, true])
  const foreign = await bcryptHash('u', new Secret('other'))
  expect([await matches(password, foreign), await matches(password, foreign)]).toEqual([false, false])
  expect(compare).toHaveBeenCalledTimes(1)
})

test('changes overlap only if they are of different users or roles, and all grant or all take access', () => {
  const wanted = authOf({
    roles: { a: { read: ['/a/'] }, b: {} },
    users: { u: { roles: ['a'] }, v: { roles: ['b'] } },
  })
  const users = new Map([
    ['root', ['root']],
    ['v', ['old']],
    ['w', []],
  ])
  const differences = authDifferences(wanted, { ...emptyAuth, users, roles: new Map([['old', []]]) }, new Map())
  const phases = phasesOf(differences.map((difference) => ({ difference })))
  expect(phases.map((phase) => phase.map((changes) => changes.map(({ difference }) => difference.what)))).toEqual([
    [['create the role a', 'let the role a read the prefix /a/'], ['create the role b']],
    [['create the user u', 'give the role a to u'], ['give the role b to v']],
    [['take the role old from v'], ['delete the user w']],
    [['delete the role old']],
  ])
})

test('the error of a missing password names only some of the others', async () => {
  const reveal = secretReader({ secret: () => Promise.reject(new Error('no prompt')) })
  setInventoryOf(reveal, { auth } as Cluster)
  await expect(reveal({ from: 'env', name: 'u0' })).rejects.toMatchObject({
    next: [expect.anything(), expect.stringMatching(/u20 and 1979 more$/)],
  })
})
