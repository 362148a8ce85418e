import { compareSync, hashSync } from 'bcryptjs'
import { expect, test } from 'vitest'

import { usageError } from '#base/errors.ts'
import { Secret } from '#base/secret.ts'
import type { AuthStore } from '#etcd/snapshot/auth-store.ts'
import { decideUsers, type Knowledge } from '#features/auth/restored/decide.ts'
import { matches } from '#features/auth/restored/hashes.ts'
import { passwordProblems } from '#features/auth/restored/users.ts'
import type { Password } from '#features/auth/users/passwords.ts'
import { authOf } from './samples.ts'

const hashes = { old: hashSync('old', 4), new: hashSync('new', 4) }
const auth = authOf({ users: { db: { roles: [], password: { env: 'DB' } } } })
const missing: Password = { kind: 'missing', error: usageError('not set') }
const given = (password: string): Password => ({ kind: 'unrecorded', secret: new Secret(password) })

function storeOf(isOn: boolean, password: keyof typeof hashes, other: string): AuthStore {
  const users = ['db', 'root', other].map((name) => [name, { roles: [], hash: hashes[password] }] as const)
  return { isOn, revision: 5, users: new Map(users), roles: new Map() }
}

const [old, now] = [storeOf(false, 'old', 'gone'), storeOf(true, 'new', 'hand')]

async function decide(user: string, password: Password, parts: Partial<Knowledge>) {
  const passwords = new Map([[user, password]])
  const known = { data: old, present: undefined, wasOn: undefined, auth, passwords, kept: undefined, ...parts }
  const decision = await decideUsers(known)
  const codes = (await passwordProblems({ ...known, ...decision })).map(({ error }) => error.code)
  return { ...decision.users, login: decision.login, hash: decision.users.users.get(user)?.hash ?? '', codes }
}

test.each<[string, Partial<Knowledge>, boolean, string]>([
  ['it was on', { present: now }, true, 'db hand root'],
  ['it was turned on by hand', { present: now, auth: undefined }, true, 'db hand root'],
  ['it was off', { present: { ...now, isOn: false } }, false, 'db hand root'],
  ['only the data has it on', { data: now, present: old }, true, 'db gone root'],
  ['only the inventory is known', {}, true, 'db root'],
  ['pki/ and the data say off', { wasOn: false }, false, 'db root'],
  ['only the setting is known', { wasOn: true, auth: undefined }, true, 'db gone root'],
  ['nothing is known', { auth: undefined }, false, 'db gone root'],
])('authentication and users if %s', async (_, parts, isOn, names) => {
  const decided = await decide('db', missing, parts)
  expect([decided.isOn, [...decided.users.keys()].toSorted().join(' ')]).toEqual([isOn, names])
})

test.each<[string, Password, Partial<Knowledge>, string | undefined, string[]]>([
  ['is at hand', given('new'), {}, 'new', []],
  ['is not at hand', missing, {}, undefined, ['user-locked']],
  ['is to be kept, but unknown', { kind: 'keep' }, {}, undefined, ['user-locked']],
  ['is to be kept, and known to be current', { kind: 'keep' }, { current: new Set(['db']) }, 'old', []],
  ['is not at hand, but known to be current', missing, { current: new Set(['db']) }, 'old', []],
  ['is at hand, and newer than that of the data', given('new'), { current: new Set(['db']) }, 'new', []],
  ['is to be kept', { kind: 'keep' }, { present: now }, 'new', ['password-not-checked']],
  ['belongs to a deleted user', given('old'), { present: { ...now, users: new Map() } }, undefined, ['users-differ']],
  ['was removed', { kind: 'none' }, {}, undefined, []],
  ['only the members know', missing, { present: now }, 'new', ['password-not-checked']],
  ['is outdated on the controller', given('old'), { present: now }, 'new', ['password-not-checked']],
  ['the data has already', missing, { data: now, present: now }, 'new', []],
])('a password that %s', async (_, password, parts, valid, codes) => {
  const decided = await decide('db', password, parts)
  expect([['new', 'old'].find((each) => compareSync(each, decided.hash)), decided.codes]).toEqual([valid, codes])
})

test.each<[string, string[], Password, AuthStore | undefined, string]>([
  ['one host has missed its change', ['old', 'new'], missing, now, 'new'],
  ['only the hosts know it', ['new'], given('old'), undefined, 'new'],
  ['it is forgotten, and the inventory has a new one', ['old'], given('third'), now, 'third'],
  ['it is forgotten', ['old'], given('old'), now, 'random'],
  ['none is at hand', [], missing, undefined, 'random'],
])('the password of root if %s', async (_, kept, password, present, expected) => {
  const { login, hash } = await decide('root', password, { present, kept: kept.map((each) => new Secret(each)) })
  expect(login?.isRandom === true ? 'random' : login?.secret.reveal()).toBe(expected)
  expect(compareSync(login?.secret.reveal() ?? '', hash)).toBe(true)
})

test('a hash whose check would take days matches no password', async () => {
  expect(await matches(new Secret('old'), hashes.old.replace('$04$', '$31$'))).toBe(false)
})
