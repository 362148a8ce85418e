import { expect, test } from 'vitest'

import { lockoutProblems } from '#preflight/releases/lockouts.ts'
import { releaseProblems } from '#preflight/releases/problems.ts'
import { cluster } from '../observe/samples.ts'

const roles = { db: { readWrite: ['/pg/meta/'] }, viewer: { read: ['/service/'] }, k8s: { readWrite: ['/registry/'] } }
const authOf = (users: object) => cluster({ tls: { mode: 'mutual' }, auth: { roles, users } }).auth
const patroni = { patroni: { roles: [] } }

test.each([
  ['Patroni by its name', patroni, '3.5.16', '3.5.37', /user patroni: .*4\.1\.1/],
  ['Patroni by its keys', { meta: { roles: ['db'] } }, '3.5.16', '3.6.18', /user meta: .*4\.1\.1/],
  ['kube-apiserver without the role root', { kube: { roles: ['k8s'] } }, '3.6.8', '3.6.9', /user kube: .*role root/],
  ['Cilium', { cilium: { roles: [] } }, '3.5.37', '3.6.11', /user cilium: .*role root/],
])('warns of %s', (_, users, from, to, message) => {
  const problems = lockoutProblems(authOf(users), from, to)
  expect(problems).toMatchObject([{ warning: true, error: { message: expect.stringMatching(message) } }])
})

test.each([
  ['the present release is as strict', patroni, '3.5.30', '3.6.18'],
  ['the new release is not stricter', patroni, '3.4.23', '3.5.16'],
  ['the user only reads the keys of Patroni', { dashboard: { roles: ['viewer'] } }, '3.5.16', '3.5.37'],
  ['kube-apiserver has the role root', { apiserver: { roles: ['root'] } }, '3.5.16', '3.5.37'],
  ['Cilium skips the strict releases', { cilium: { roles: [] } }, '3.5.27', '3.5.32'],
])('does not warn if %s', (_, users, from, to) => {
  expect(lockoutProblems(authOf(users), from, to)).toEqual([])
})

test('the advice to upgrade names the lockout', () => {
  const [problem] = releaseProblems('3.5.16', undefined, authOf(patroni))
  expect(problem?.error.next.at(-1)).toContain('every Patroni is 4.1.1 or later')
})
