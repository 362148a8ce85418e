import { expect, test } from 'vitest'

import { usageError } from '#base/errors.ts'
import { Secret } from '#base/secret.ts'
import { changesOf } from '#features/auth/users/changes.ts'
import { emptyAuth } from '#features/auth/users/compare.ts'
import { authDifferences, type AuthDifference } from '#features/auth/users/differences.ts'
import { authOptionsOf } from '#features/auth/users/inventory-value.ts'
import type { Password } from '#features/auth/users/passwords.ts'
import type { RoleOptions } from '#inventory/define.ts'
import { cluster } from '../../observe/samples.ts'
import { authOf, authWith } from './samples.ts'

const lines = (all: AuthDifference[]): string[] =>
  all.map((each) => ('args' in each ? each.args.join(' ') : `${each.kind} ${each.user}`))

test.each<[string, RoleOptions, RoleOptions, string[]]>([
  ['read and write are one permission', { read: ['/a/'], write: ['/a/'] }, { readWrite: ['/a/'] }, []],
  ['a prefix is a range', { read: ['/a/'] }, { read: [{ from: '/a/', to: '/a0' }] }, []],
  ['all keys', { read: [''] }, {}, ['grant-permission --prefix -- r read ']],
  ['an open range', { write: [{ from: 'a' }] }, {}, ['grant-permission --from-key -- r write a']],
  ['a prefix whose end is no text', {}, { read: ['/¿'] }, ['revoke-permission --prefix -- r /¿']],
  [
    'another access is granted in place',
    { readWrite: ['/a/'] },
    { read: ['/a/'] },
    ['grant-permission --prefix -- r readwrite /a/'],
  ],
  [
    'the new range comes before the old one goes',
    { read: [{ key: '-k' }] },
    { read: ['-'] },
    ['grant-permission -- r read -k', 'revoke-permission --prefix -- r -'],
  ],
  [
    'a permission that shares its key with another is revoked first',
    { read: [{ key: '/a/' }, '/a/'] },
    { read: [{ key: '/a/' }], readWrite: ['/a/'] },
    ['revoke-permission --prefix -- r /a/', 'grant-permission --prefix -- r read /a/'],
  ],
])('permissions: %s', (_, desired, found, expected) => {
  const all = authDifferences(authOf({ roles: { r: desired } }), authWith({ r: found }), new Map())
  expect(lines(all)).toEqual(expected.map((line) => `role ${line}`))
})

test('a new cluster gets roles before users, and root too', () => {
  const auth = authOf({ roles: { r: {} }, users: { u: { roles: ['r'] } } })
  expect(lines(authDifferences(auth, emptyAuth, new Map()))).toEqual([
    'role add -- root',
    'role add -- r',
    'new-user u',
    'user grant-role -- u r',
    'new-user root',
    'user grant-role -- root root',
  ])
})

test('undeclared users and roles are deletions, whatever their names are', () => {
  const found = authWith({ root: {}, toString: {} }, { constructor: [], u: ['toString'] })
  const all = authDifferences(authOf({ users: { u: { roles: [] } } }), found, new Map())
  expect(all.map(({ kind, what }) => `${kind}: ${what}`)).toEqual([
    'request: take the role toString from u',
    'deletion: delete the user constructor',
    'deletion: delete the role toString',
  ])
})

const secret = new Secret('Pa55word')
const error = usageError('not set')

test.each<[Password, string[], string[]]>([
  [{ kind: 'same', secret }, [], ['new-user u']],
  [{ kind: 'changed', secret }, ['password u'], ['new-user u']],
  [{ kind: 'unrecorded', secret }, ['password-check u'], ['new-user u']],
  [{ kind: 'removed' }, ['password u'], ['new-user u']],
  [{ kind: 'keep' }, [], ['new-user u']],
  [{ kind: 'missing', error }, [], []],
])('the password %o of a user that exists, and of a missing one', (password, existing, missing) => {
  const [auth, passwords] = [authOf({ users: { u: { roles: [] } } }), new Map([['u', password]])]
  expect(lines(authDifferences(auth, authWith({}, { u: [] }), passwords))).toEqual(existing)
  expect(lines(authDifferences(auth, authWith(), passwords))).toEqual(missing)
})

test('the password of root changes last, and travels only in a file whose checksum is salted', () => {
  const passwords = new Map<string, Password>([['root', { kind: 'changed', secret }]])
  const all = authDifferences(authOf({}), authWith({}, { old: [] }), passwords)
  expect(lines(all)).toEqual(['user delete -- old', 'password root'])
  const of = cluster()
  const [one, other] = [1, 2].map(() => of.nodes.flatMap((node) => changesOf(of, node, all, { isOn: true }))[1]?.script)
  expect(JSON.stringify([one?.text, one?.args])).not.toContain(secret.reveal())
  expect(one?.files).toMatchObject([{ mode: 0o600, owner: 'root', path: expect.stringMatching(/^\/run\//) }])
  expect(one?.files?.[0]?.content.sha256).not.toBe(other?.files?.[0]?.content.sha256)
})

test('an inventory that is written from etcd has no difference from it, except for keys that are no text', () => {
  const role = { read: ['', { key: 'k' }], write: [{ from: 'a' }], readWrite: ['/é/', { from: 'a', to: 'c' }] }
  const found = authWith({ r: role }, { 'system:u': ['r', 'root'] })
  const { unwritable, ...options } = authOptionsOf(found)
  expect([unwritable, authDifferences(authOf(options), found, new Map())]).toEqual([[], []])
  const binary = new Map([['r', [{ access: 'read' as const, key: Buffer.of(0xfe), end: Buffer.of() }]]])
  expect(authOptionsOf({ ...found, roles: binary })).toMatchObject({
    roles: { r: {} },
    unwritable: [expect.any(String)],
  })
})
