import { expect, test } from 'vitest'

import type { Cluster } from '#inventory/model.ts'
import type { ObservedHost, ObservedState } from '#observe/state.ts'
import { checkQuota } from '#preflight/data/snapshot-fits.ts'
import { quotaProblems } from '#preflight/quota.ts'
import { EtcdProvider } from '#session/stages/etcd-provider.ts'
import { singleChange, presentFiles } from '#session/stages/scope.ts'
import { openState } from '#state/state.ts'
import { coded } from '../../facts.ts'
import { errorsOf } from '../errors-of.ts'
import { cluster, etcd, host, stopped } from '../observe/samples.ts'

const MiB = 2 ** 20
const withQuota = (quota?: string | number): Cluster =>
  cluster(quota === undefined ? {} : { settings: { 'quota-backend-bytes': quota } })

/** All members run with `quota` and have a database of `sizeMiB`. */
function observed(
  of: Cluster,
  sizeMiB: number,
  quota?: number,
  others: Record<string, ObservedHost> = {},
): ObservedState {
  const environment: Record<string, string> =
    quota === undefined ? {} : { ETCD_QUOTA_BACKEND_BYTES: String(quota * MiB) }
  return {
    hosts: new Map(
      of.nodes.map(({ name }): [string, ObservedHost] => {
        const running = { executable: '/opt/etcd/bin/etcd', upS: 90, environment }
        const told = etcd(of, name, {}, { dbSizeBytes: sizeMiB * MiB })
        return [name, others[name] ?? host(of, name, { etcd: told, process: running })]
      }),
    ),
  }
}

const found = (of: Cluster, on: ObservedState): string[] =>
  quotaProblems(of, on).map(({ warning, error }) => `${warning === true ? 'warning' : 'refused'}: ${error.message}`)

test.each<[string, string | number | undefined, number, number | undefined, string[]]>([
  ['a quota that is large enough', '1GiB', 150, 1024, []],
  [
    'a quota below the size',
    '100MiB',
    150,
    1024,
    [
      'refused: the database has 150 MiB, more than the quota of 100 MiB in the inventory, so the cluster would reject all writes',
    ],
  ],
  [
    'a quota that is nearly full',
    '180MiB',
    150,
    1024,
    ['warning: the database takes more than 80 % of the quota of 180 MiB in the inventory'],
  ],
  [
    'a larger quota that was removed from the inventory',
    undefined,
    3000,
    4096,
    [
      "refused: the database has 3000 MiB, more than etcd's default quota of 2048 MiB, as the inventory sets none, so the cluster would reject all writes",
    ],
  ],
  [
    'a quota of 0, which is the default',
    0,
    2000,
    4096,
    ["warning: the database takes more than 80 % of etcd's default quota of 2048 MiB, as the inventory sets none"],
  ],
  [
    'a quota that the members already have',
    '100MiB',
    150,
    100,
    [
      'warning: the database has 150 MiB, more than the quota of 100 MiB in the inventory, so the cluster would reject all writes',
    ],
  ],
  [
    'a larger quota that is still too small',
    '140MiB',
    150,
    100,
    [
      'warning: the database has 150 MiB, more than the quota of 140 MiB in the inventory, so the cluster would reject all writes',
    ],
  ],
])('%s', (_, quota, sizeMiB, running, expected) => {
  const of = withQuota(quota)
  expect(found(of, observed(of, sizeMiB, running))).toEqual(expected)
})

test('a smaller quota of one node is refused, also if its member does not run or is still to be added', () => {
  const of = cluster({
    nodes: {
      node1: { address: '10.0.0.1' },
      node2: { address: '10.0.0.2' },
      node3: { address: '10.0.0.3', settings: { 'quota-backend-bytes': '100MiB' } },
    },
  })
  for (const others of [{}, { node3: stopped(of, 'node3') }]) {
    const [problem, ...more] = quotaProblems(of, observed(of, 150, undefined, others))
    expect(more).toEqual([])
    expect(problem?.warning).toBeUndefined()
    expect(problem?.error).toMatchObject({ host: 'node3', exitCode: 3 })
  }
})

test('a member can be replaced while the database has reached the quota of all members', () => {
  const of = withQuota('100MiB')
  const blank = { node3: stopped(of, 'node3') }
  expect(found(of, observed(of, 150, 100, blank))).toEqual([expect.stringMatching(/^warning: /)])
})

test.each([
  ['keeps', presentFiles, false],
  ['writes', singleChange, true],
] as const)('a command that %s the files of members, and a quota below the size', (_, scope, isRefused) => {
  const of = withQuota('100MiB')
  const provider = new EtcdProvider(
    { cluster: of, emit: () => {}, signal: new AbortController().signal, scope },
    openState(of),
  )
  const codes = provider.check(observed(of, 150, 1024)).map(({ error }) => error.code)
  expect(codes.includes('quota-too-small')).toBe(isRefused)
})

test('a snapshot that is larger than the quota is not restored', () => {
  const snapshot = { file: '/s.db', sizeBytes: 150 * MiB + 32 }
  expect(errorsOf(checkQuota(withQuota(), snapshot))[0]).toBeUndefined()
  expect(errorsOf(checkQuota(withQuota('100MiB'), snapshot))[0]).toMatchObject({
    ...coded('quota-too-small', '/s.db', '151 MiB', '100 MiB', 'inventory'),
    exitCode: 3,
  })
})
