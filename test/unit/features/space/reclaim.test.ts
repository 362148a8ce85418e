import { expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import type { DesiredState } from '#desired/state.ts'
import { checkDefrag, checkNotCorrupt } from '#features/space/checks.ts'
import { defragPays, isTight, type MemberDatabase, whyNotSmaller } from '#features/space/databases.ts'
import { isSafeWhileServing, nextDefrag, type Defrag } from '#features/space/defrag-plan.ts'
import { largerQuota, withQuota } from '#features/space/larger-quota.ts'
import { roomProblems } from '#features/space/room.ts'
import { defragment } from '#features/space/steps.ts'
import { withAnswer } from '#observe/probe/answers.ts'
import { withHost, type ObservedFile } from '#observe/state.ts'
import { cluster, etcd, host, reading } from '../../observe/samples.ts'

const MiB = 2 ** 20
const of = cluster()

function database(
  size: number,
  inUse: number | undefined,
  { name = 'a', version = '3.6.18', quota = 2048 } = {},
): MemberDatabase {
  return { name, version, sizeBytes: size * MiB, inUseBytes: inUse && inUse * MiB, quotaBytes: quota * MiB }
}

test.each([
  ['half of a large file', database(1000, 500), true],
  ['most of a small file', database(90, 1), false],
  ['the same with a small quota', database(90, 1, { quota: 200 }), true],
  ['a tenth of a large file', database(1500, 1350), false],
  ['as much near the quota', database(2000, 1850), true],
  ['nearly nothing of a full file', database(2048, 2040), false],
  ['the same in 3.4, whose figure may be outdated', database(2048, 2040, { version: '3.4.23' }), true],
  ['an unknown part in 3.3', database(500, undefined, { version: '3.3.25' }), true],
])('whether it pays to free %s', (_, given, pays) => {
  expect(defragPays(given)).toBe(pays)
})

test('serving members are safe from the fixed releases on', () => {
  const versions = ['3.3.27', '3.4.37', '3.4.38', '3.5.22', '3.5.23', '3.6.4', '3.6.5', '3.7.0']
  expect(versions.filter(isSafeWhileServing)).toEqual(['3.4.38', '3.5.23', '3.6.5', '3.7.0'])
})

test.each<[string, string, number, Defrag['way'][], boolean, string]>([
  ['at first', '3.6.18', 900, [], true, 'a stopped'],
  ['after a success', '3.6.18', 100, ['stopped'], true, 'b stopped'],
  ['after the file of the leader', '3.6.18', 900, ['stopped'], true, 'a serving'],
  ['after stopping has proved useless', '3.6.18', 100, ['stopped', 'serving'], true, 'b serving'],
  ['after the file of the leader in an unsafe release', '3.6.4', 900, ['stopped'], true, 'a stopped'],
  ['after two attempts', '3.6.4', 900, ['stopped', 'stopped'], true, 'b stopped'],
  ['without a voter to spare', '3.6.18', 900, [], false, 'a serving'],
  ['without a voter to spare in an unsafe release', '3.5.16', 900, [], false, 'a stopped'],
])('the next defragmentation %s', (_, version, size, ways, canSpareVoter, expected) => {
  const databases = [database(size, 100, { version }), database(900, 100, { name: 'b', version })]
  const next = nextDefrag(
    databases,
    ways.map((way) => ({ name: 'a', way })),
    { canSpareVoter },
  )
  expect(`${next?.name} ${next?.way}`).toBe(expected)
})

function fragmented(freeMiB: number, errors: string[] = []) {
  const node2 = host(of, 'node2', {
    etcd: etcd(of, 'node2', {}, { dbSizeBytes: 2000 * MiB, dbSizeInUseBytes: 500 * MiB, errors }),
    files: new Map([[layoutOf(of).etcdutl, {} as ObservedFile]]),
    space: new Map([['/var/lib/etcd', { freeKiB: freeMiB * 1024, fileSystem: 'xfs' }]]),
  })
  return reading({ node2 }).observed
}

test('a backup that begins on another host during the run delays the next member', () => {
  const next = (observed: ReturnType<typeof fragmented>) => defragment(of, []).next({} as DesiredState, observed)
  expect(next(fragmented(700))).toMatchObject([{ takesDown: 'node2' }])
  expect(next(withAnswer(fragmented(700), 'node3', 'busy', 'backup\n'))).toMatchObject([{ host: 'node3', waits: true }])
})

test('a member that is not healthy is not defragmented', () => {
  const observed = withHost(fragmented(700), 'node2', (on) => ({ etcd: on.etcd && { ...on.etcd, healthy: false } }))
  expect(defragment(of, []).next({} as DesiredState, observed)).toEqual([])
})

test('the disk needs room for the part in use', () => {
  expect(checkDefrag(of, 'node2', fragmented(700))).toEqual([])
  expect(checkDefrag(of, 'node2', fragmented(600))[0]?.error).toMatchObject({
    exitCode: 3,
    answered: '600 MiB are free',
  })
})

test.each([
  ['the history fits too', 700, 0, false, []],
  ['no log file fits', 100, 0, false, ['refused']],
  ['the keys alone do not fit', 400, 300, true, ['refused']],
  ['a part of the keys does not fit', 400, 300, false, ['refused']],
  ['the keys fit with their pages', 400, 100, true, []],
  ['the keys barely fit', 400, 250, true, ['warning']],
  ['the keys are unknown', 400, 100, false, ['warning']],
])('before the compaction, if %s', (_, freeMiB, keysMiB, isComplete, expected) => {
  const problems = roomProblems(of, fragmented(freeMiB), { leastBytes: keysMiB * MiB, isComplete })
  expect(problems.map(({ warning }) => (warning ? 'warning' : 'refused'))).toEqual(expected)
})

test('a small disk is no obstacle if the keys fill the file, as nothing is defragmented then', () => {
  const observed = withHost(fragmented(400), 'node2', () => ({
    etcd: etcd(of, 'node2', {}, { dbSizeBytes: 1000 * MiB, dbSizeInUseBytes: 1000 * MiB }),
  }))
  expect(roomProblems(of, observed, { leastBytes: 900 * MiB, isComplete: true })).toEqual([])
})

test('CORRUPT beside NOSPACE is refused', () => {
  expect(checkNotCorrupt(fragmented(700, ['memberID:1 alarm:NOSPACE']))).toEqual([])
  expect(checkNotCorrupt(fragmented(700, ['memberID:1 alarm:NOSPACE', 'alarm:CORRUPT']))[0]?.error.exitCode).toBe(3)
})

test.each([
  [2048, 2048, '4GiB'],
  [100, 32, '128MiB'],
  [6144, 6144, '8GiB'],
  [8192, 8192, undefined],
])('%d MiB in a quota of %d MiB need %s', (size, quota, larger) => {
  expect(largerQuota([database(size, size, { quota })])).toBe(larger)
})

test('the quota is raised where each node gets it from', () => {
  const source = `export default { nodes: { a: { settings: { 'quota-backend-bytes': 5 } }, b: { address: 'b' } } }`
  expect(withQuota(source, [{ name: 'a' }], '4GiB')).toMatchObject({ text: source.replace('5', "'4GiB'") })
  expect(withQuota(source, [{ name: 'b' }], '4GiB')).toMatchObject({
    text: source.replace(/ }$/, ", settings: { 'quota-backend-bytes': '4GiB' } }"),
  })
})

test.each([
  [28, 32, true],
  [28, 64, false],
  [3, 16, false],
  [1900, 2048, false],
  [2000, 2048, true],
])('%d MiB leave too little of a quota of %d MiB: %s', (size, quota, is) => {
  expect(isTight(database(size, size, { quota }))).toBe(is)
})

test('the result for a small empty database names the gain and its limit', () => {
  const sizes = { sizeBytes: 75 * 2 ** 20, inUseBytes: 2 ** 20, quotaBytes: 2 ** 31 }
  expect(whyNotSmaller({ name: 'node1', version: '3.6.18', ...sizes })).toMatch(
    /gain 74\S* MiB, .* limit of 100\S* MiB/,
  )
})
