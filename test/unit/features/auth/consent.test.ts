import { expect, test, vi } from 'vitest'

import { usageError } from '#base/errors.ts'
import { Secret } from '#base/secret.ts'
import { confirmAuthChanges } from '#features/auth/users/consent.ts'
import { authDifferences } from '#features/auth/users/differences.ts'
import { lostAccess } from '#features/auth/users/lost-access.ts'
import type { Password } from '#features/auth/users/passwords.ts'
import type { AuthOptions, RoleOptions } from '#inventory/define.ts'
import { nodeNamed } from '#inventory/find-node.ts'
import type { Session } from '#session/session.ts'
import { createAsk } from '#ui/ask.ts'
import { cluster } from '../../observe/samples.ts'
import { authOf, authWith } from './samples.ts'

// oxfmt-ignore
test.each<[string, RoleOptions, RoleOptions, string[]]>([
  ['the same',            { readWrite: ['/a/'] },    { read: ['/a/'], write: ['/a/'] }, []],
  ['a wider prefix',      { read: ['/a/b/'] },       { read: ['/a/'] }, []],
  ['all keys',            { write: [{ from: 'a' }] }, { readWrite: [''] }, []],
  ['a range in two parts', { read: [{ from: 'a', to: 'c' }] }, { read: [{ from: 'b', to: 'c' }, { from: 'a', to: 'b' }] }, []],
  ['a key in a prefix',   { read: [{ key: '/a/' }] }, { read: ['/a/'] }, []],
  ['a narrower prefix',   { read: ['/a/'] },         { read: ['/a/b/', { key: '/a/' }] }, ['read the prefix /a/']],
  ['less access',         { readWrite: ['/a/'] },    { read: ['/a/'] }, ['write the prefix /a/']],
  ['less than all keys',  { read: [''] },            { read: ['/'] }, ['read all keys']],
])('lost access: %s', (_, before, after, lost) => {
  const auth = authOf({ roles: { r: after }, users: { u: { roles: ['r'] } } })
  expect(lostAccess(auth, authWith({ r: before }, { u: ['r'] }))).toEqual(lost.map((each) => `no longer let u ${each}`))
})

const secret = new Secret('Pa55word')
const roles = { r: { read: ['/a/'] } }
const users = { u: { roles: ['r'] } }

// oxfmt-ignore
const cases: [name: string, auth: AuthOptions, password: Password, asksIfOn: boolean, asksIfOff: boolean][] = [
  ['no change',              { roles, users }, { kind: 'same', secret }, false, false],
  ['a further user',         { roles, users: { ...users, v: users.u } }, { kind: 'keep' }, false, false],
  ['an equal role',          { roles: { ...roles, s: roles.r }, users: { u: { roles: ['s'] } } }, { kind: 'keep' }, false, false],
  ['a new password',         { roles, users }, { kind: 'changed', secret }, true, false],
  ['an untested password',   { roles, users }, { kind: 'unrecorded', secret }, true, false],
  ['a removed password',     { roles, users }, { kind: 'removed' }, true, false],
  ['a role that is taken',   { roles, users: { u: { roles: [] } } }, { kind: 'keep' }, true, false],
  ['a revoked permission',   { roles: { r: {} }, users }, { kind: 'keep' }, true, false],
  ['a deleted user',         { roles }, { kind: 'keep' }, true, true],
]

test.each(cases)('without a terminal, %s', async (_, options, password, asksIfOn, asksIfOff) => {
  for (const [isOn, asks] of [
    [true, asksIfOn],
    [false, asksIfOff],
  ] as const) {
    const refusal = await consent(sessionWith([]), options, password, isOn).then(
      () => undefined,
      (error: unknown) => error,
    )
    const expected = { code: 'input-needed', exitCode: 3, next: expect.arrayContaining(['--yes answers it.']) }
    expect(refusal).toEqual(asks ? expect.objectContaining(expected) : undefined)
  }
})

test('a run asks once, and no refuses it', async () => {
  const [session, changed] = [sessionWith(['--yes']), { kind: 'changed', secret } as const]
  const confirm = vi.spyOn(session.ask, 'confirm')
  await consent(session, { roles, users }, changed)
  expect(await consent(session, { roles, users }, changed)).toMatchObject({ endsLoginOf: ['u'], takesAccess: false })
  confirm.mockResolvedValue(false)
  expect(confirm).toHaveBeenCalledOnce()
  await expect(consent(session, { roles, users }, { kind: 'removed' })).rejects.toMatchObject({ code: 'not-confirmed' })
  expect(await consent(session, { roles }, changed)).toMatchObject({ allowed: [], endsLoginOf: [] })
})

/** Its hosts do not answer, so no password can be tested. */
function sessionWith(flags: string[]): Session {
  const { signal } = new AbortController()
  const ask = createAsk({ given: new Set(flags), signal, aside: (work) => work(), isUnattended: true })
  const connections = new Map([['node1', { kind: 'unreachable', error: usageError('no answer') }]])
  const state = { openPki: () => Promise.resolve(undefined) }
  return { cluster: cluster(), ask, signal, connections, state, answered: {}, emit() {} } as unknown as Session
}

function consent(session: Session, options: AuthOptions, password: Password, isOn = true) {
  const [auth, found] = [authOf(options), { ...authWith(roles, { u: ['r'] }), isOn }]
  const differences = authDifferences(auth, found, new Map([['u', password]]))
  const node = nodeNamed(session.cluster, 'node1')
  return confirmAuthChanges(session, { auth, currentAuth: found, differences, node, observed: { hosts: new Map() } })
}
