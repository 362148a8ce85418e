import { expect, test } from 'vitest'

import { failingLogins } from '#features/auth/logins/failing.ts'
import { parseFailedLogins } from '#features/auth/logins/read.ts'
import { cluster } from '../../observe/samples.ts'

test.each([
  ['{"level":"warn","msg":"invalid authentication was requested","user":"a \\"b\\"","error":"auth: failed"}', 'a "b"'],
  ['warn\tetcdserver/v3_server.go:512\tinvalid authentication was requested\t{"user": "db", "error": "x"}', 'db'],
  ['invalid authentication request to user db was issued', 'db'],
  ['E | etcdserver: invalid authentication request to user db was issued', 'db'],
  [
    '{"msg":"rejected connection","server-name":"invalid authentication was requested\\",\\"user\\":\\"db\\""}',
    undefined,
  ],
])('the user in %s', (line, user) => {
  const failures = parseFailedLogins(`clock 1010.0\n1000.0 node1 etcd[7]: ${line}\n`, 50_000)
  expect(failures).toEqual(user === undefined ? [] : [{ user, atMs: 40_000 }])
})

const everyTenS = (count: number, from = 5): number[] => Array.from({ length: count }, (_, index) => from + 10 * index)

// oxfmt-ignore
test.each<[string, 'mutual' | 'server', string, number | undefined, number[], boolean | undefined]>([
  ['Patroni after a change',             'server', 'db',    30,        everyTenS(3),      true],
  ['a client of a deleted user',         'server', 'gone',  3000,      everyTenS(3),      true],
  ['a client that was restarted',        'mutual', 'db',    300,       everyTenS(9, 35),  undefined],
  ['a mistyped password',                'mutual', 'db',    300,       [1, 5, 9, 200],    undefined],
  ['our own attempts before the change', 'server', 'root',  4,         everyTenS(3),      undefined],
  ['our own attempts at any time',       'server', 'root',  undefined, everyTenS(9),      undefined],
  ['a stranger who guesses passwords',   'server', 'db',    undefined, everyTenS(20),     false],
  ['a stranger who guesses names',       'mutual', 'admin', undefined, everyTenS(20),     undefined],
  ['a certificate, for a moment',        'mutual', 'db',    undefined, everyTenS(3),      false],
  ['a certificate, for a minute',        'mutual', 'db',    undefined, everyTenS(7),      true],
])('failed logins of %s', (_, mode, user, endedAgoS, agesS, isClient) => {
  const atMs = 10_000_000
  const of = cluster({ tls: { mode }, auth: { root: { password: { env: 'X' } } } })
  const ended = new Map(endedAgoS === undefined ? [] : [[user, atMs - 1000 * endedAgoS]])
  const users = new Map([['root', []], ['db', []]])
  const failures = agesS.map((ageS) => ({ user, atMs: atMs - 1000 * ageS }))
  expect(failingLogins(of, { users, ended }, { atMs, failures, unread: [] })).toEqual(isClient === undefined ? [] : [{ user, isClient }])
})
