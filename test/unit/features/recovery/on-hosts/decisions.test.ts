import { expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import { checkNoneLost, lostMembers } from '#features/recovery/on-hosts/lost-members.ts'
import { joinOrder, membersToRemove } from '#features/recovery/on-hosts/other-members.ts'
import { staysOnHosts } from '#features/recovery/on-hosts/stays-on-hosts.ts'
import type { ObservedFile, ObservedHost, ObservedState, ReachedHost } from '#observe/state.ts'
import { errorsOf } from '../../../errors-of.ts'
import { away, cluster, etcd, host, memberEntries, stopped } from '../../../observe/samples.ts'

const of = cluster()
const mib = 2 ** 20
const directory: ObservedFile = { type: 'directory', mode: 0o700, size: 0, modifiedS: 0, owner: 'etcd', group: 'etcd' }
const filesOf = (paths: string[]): ReachedHost['files'] => new Map(paths.map((path) => [path, directory]))
const data = ['/var/lib/etcd/member/snap', '/var/lib/etcd/member/wal']
const hosts = {
  serves: (name: string) => host(of, name, { files: filesOf(data), formed: undefined }),
  waits: (name: string) => ({ ...stopped(of, name), files: filesOf(data), formed: undefined }),
  empty: (name: string) => ({ ...stopped(of, name), formed: undefined }),
  wiped: (name: string) => ({ ...stopped(of, name), files: filesOf([layoutOf(of).wasReady]), formed: undefined }),
  away: () => away,
} satisfies Record<string, (name: string) => ObservedHost>
type States = (keyof typeof hosts)[]
const observedOf = (states: States): ObservedState => ({
  hosts: new Map(states.map((state, index) => [`node${index + 1}`, hosts[state](`node${index + 1}`)])),
})

test.each([
  ['3.4.23', 'mutual', 32, 32, true],
  ['3.7.5', 'server', 8000, undefined, true],
  ['3.6.18', 'mutual', 40, 24, false],
  ['3.3.25', 'mutual', 8000, 8000, false],
  ['3.6.18', 'off', 8000, 8000, false],
] as const)('etcd %s with TLS %s, and a file of %i MiB that uses %s', (version, mode, size, used, stays) => {
  const sizes = { sizeBytes: size * mib, ...(used && { totalSizeBytes: used * mib }) }
  expect(staysOnHosts({ ...cluster({ tls: { mode } }), version }, sizes)).toBe(stays)
})

test.each<[string, string | undefined, States, string[]]>([
  ['the first host dies before the old cluster has ended', 'old', ['away', 'waits', 'waits'], []],
  ['the first host dies before its member can start', undefined, ['away', 'empty', 'empty'], []],
  ['the first host dies later', 'new', ['away', 'empty', 'empty'], ['node1']],
  ['the first host was reinstalled', 'new', ['empty', 'waits', 'empty'], ['node1']],
  ['the first member is only stopped', 'new', ['waits', 'empty', 'empty'], []],
  ['a learner dies', 'new', ['serves', 'away', 'empty'], []],
  ['the second voter dies', 'new', ['waits', 'away', 'empty'], ['node2']],
  ['the second voter loses its data', 'new', ['waits', 'wiped', 'empty'], ['node2']],
])('the members that are lost if %s', (_, clusterId, states, lost) => {
  const recorded = { clusterId: 'old', gone: [], onHost: { host: 'node1', path: '/db', sizeBytes: 1 } }
  const formed = clusterId === undefined ? undefined : { clusterId, token: '', formedAt: '' }
  expect(lostMembers(of, recorded, { records: { formed } }, observedOf(states))).toEqual(lost)
})

test('the refusal names recover, with the hosts that do not answer', () => {
  const [error] = errorsOf(checkNoneLost(['node1', 'node2'], observedOf(['empty', 'away', 'empty'])))
  expect(error).toMatchObject({ code: 'restored-member-lost', exitCode: 3 })
  expect(error?.next.at(-1)).toMatch(/etcd-deploy recover --gone node2$/)
})

function withLearner(name: string, state: keyof typeof hosts): ObservedState {
  const [first, , third] = memberEntries(of)
  const members = [first!, { ...third!, name, isLearner: true }]
  const observed = observedOf(['serves', 'empty', state])
  return { hosts: new Map([...observed.hosts, ['node1', host(of, 'node1', { etcd: etcd(of, 'node1', { members }) })]]) }
}

test('the learner that etcd has joins before the other nodes', () => {
  expect(joinOrder(of, withLearner('', 'empty'))).toEqual({ voters: ['node1'], waiting: ['node3', 'node2'] })
})

test.each([
  ['has never started', '', 'empty', []],
  ['is stopped', 'node3', 'waits', []],
  ['has lost its data', 'node3', 'wiped', ['c3']],
  ['is gone', '', 'away', ['c3']],
] as const)('whether a learner that %s is removed', (_, name, state, ids) => {
  const gone = state === 'away' ? of.nodes.slice(2) : []
  const left = { ...of, nodes: of.nodes.filter((node) => !gone.includes(node)) }
  expect(membersToRemove(left, gone, withLearner(name, state)).map(({ member }) => member.id)).toEqual(ids)
})
