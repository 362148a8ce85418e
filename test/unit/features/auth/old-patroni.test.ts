import { expect, test } from 'vitest'

import { hasPatroniUser, oldPatroniMembers } from '#features/auth/tokens/old-patroni.ts'
import { authOf } from './samples.ts'

const member = (name: string, value: string) => ({
  key: Buffer.from(`/service/db/members/${name}`),
  value: Buffer.from(value),
})

test('the members of Patroni that keep an outdated token are named with their versions', () => {
  const members = [member('db1', '{"version":"3.0.2"}'), member('db2', '{"version":"3.2.0"}')]
  expect(oldPatroniMembers(members)).toEqual(['/service/db/members/db1: 3.0.2'])
  expect(oldPatroniMembers(members.slice(1))).toEqual([])
  expect(oldPatroniMembers([member('db1', '{}')])).toBeUndefined()
})

test.each([
  ['/service/', true],
  ['/apisix/', false],
])('a user with a password that writes %s is Patroni: %s', (prefix, isPatroni) => {
  const auth = authOf({
    roles: { db: { readWrite: [prefix] } },
    users: { db: { roles: ['db'], password: { env: 'X' } } },
  })
  expect(hasPatroniUser(auth)).toBe(isPatroni)
})
