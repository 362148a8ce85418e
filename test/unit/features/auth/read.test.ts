import { expect, test } from 'vitest'

import { permissionText } from '#features/auth/users/permissions.ts'
import { parseAuth } from '#features/auth/users/read.ts'

const header = '{"header":{"cluster_id":14841639068965178418,"revision":1}'

/** The lines of read-auth.sh, short enough that each answer has several. */
function answer(tag: string, code: number, subject: string, output: string): string[] {
  const base64 = Buffer.from(`${code}\n${subject}\n${output}\n`).toString('base64')
  return base64.match(/.{1,40}/g)?.map((part) => `${tag} ${part}`) ?? []
}

const user = answer('user-1', 0, 'a b', `${header},"roles":["r"]}`)
const perm =
  '[{"key":"AA==","range_end":"AA=="},{"permType":2,"key":"L2Ev","range_end":"L2Ew"},{"permType":1,"key":"aw=="}]'
const role = answer('role-1', 0, 'r', `{"level":"warn"}\n${header},"perm":${perm}}`)
const lists = [...answer('user-list', 0, '', '1'), ...answer('role-list', 0, '', '1')]
const on = answer('state', 0, '', `${header},"enabled":true}`)
const parse = (...lines: string[][]) => parseAuth('node1', `${lines.flat().join('\n')}\n`)

test('reads answers whose lines are mixed', () => {
  const found = parse(role.slice(0, 1), user, on, role.slice(1), lists)
  expect(found).toMatchObject({ isOn: true, clusterId: '14841639068965178418', users: new Map([['a b', ['r']]]) })
  expect(found.roles.get('r')?.map(permissionText)).toEqual([
    'read all keys',
    'read and write the prefix /a/',
    'write the key k',
  ])
})

test.each([
  [answer('state', 0, '', `${header},"authRevision":1}`), false],
  [answer('login', 0, '', `{"error":"authentication is not enabled"}\n${header}}`), false],
  [answer('login', 2, '', 'Error: etcdserver: authentication failed, invalid user ID or password'), true],
])('reads whether authentication is on: %#', (state, isOn) => {
  expect(parse(user, role, lists, state).isOn).toBe(isOn)
})

test.each([
  ['a user is missing', [role, lists, on], 'no answer'],
  ['an answer is cut off', [user, role.slice(0, -1), lists, on], '{"header"'],
  ['the list failed', [answer('user-list', 1, '', 'Error: no leader'), on], 'no leader'],
  ['the login timed out', [user, role, lists, answer('login', 2, '', 'Error: context deadline exceeded')], 'deadline'],
])('fails if %s', (_, lines, answered) => {
  expect(() => parse(...lines)).toThrow(
    expect.objectContaining({ code: 'auth-not-read', host: 'node1', answered: expect.stringContaining(answered) }),
  )
})
