import { expect, test } from 'vitest'

import { loadProblems, loadResult } from '#features/check/load.ts'
import { cluster, etcd, host, reading, stopped } from '../../observe/samples.ts'

const of = cluster({ settings: { 'quota-backend-bytes': '8GiB' } })
const reporting = (status: Parameters<typeof etcd>[3]) => host(of, 'node2', { etcd: etcd(of, 'node2', {}, status) })

test.each([
  ['l', /^$/, reporting({})],
  ['xl', /adds up to 2.5 GiB .* quota of 2.0 GiB/, reporting({})],
  ['l', /quota of 2.0 GiB/, reporting({ dbSizeBytes: 2 ** 30, quotaBytes: undefined })],
  ['s', /alarm NOSPACE/, reporting({ errors: ['memberID:1 alarm:NOSPACE '] })],
  ['s', /needs a healthy member/, stopped(of, 'node2')],
  ['m', /free space/, host(of, 'node2', { space: new Map([['/d', { freeKiB: 300_000, fileSystem: 'xfs' }]]) })],
] as const)('load %s: %s', (size, message, node2) => {
  const [problem] = loadProblems(of, reading({ node2 }, { cluster: of }).observed, size)
  expect(problem?.error.message ?? '').toMatch(message)
})

test('a slow cluster is a result, and an error of etcdctl is none', () => {
  const lines = ['PASS: Throughput is 150 writes/s', 'Slowest request took too long: 0.7s']
  expect(loadResult('s', `60 / 60\n${lines.join('\n')}\nFAIL\n`)).toEqual({ size: 's', passed: false, lines })
  expect(loadResult('s', 'Error: context deadline exceeded\n')).toBeUndefined()
})
