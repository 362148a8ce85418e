import { expect, test } from 'vitest'

import { dayWhenFull, growthPerDay } from '#features/space/growth.ts'
import { resemblesLiveDatabase } from '#features/space/keys.ts'
import { Prefixes } from '#features/space/prefixes.ts'
import { usualRelease } from '../../../lab/releases/versions.ts'

const nowMs = Date.parse('2026-11-21T12:00:00Z')
const database = { name: 'a', version: usualRelease, sizeBytes: 600, inUseBytes: 500, quotaBytes: 1000 }
const backup = (daysAgo: number, sizeBytes: number, host = 'a') => ({
  host,
  sizeBytes,
  time: new Date(nowMs - daysAgo * 86_400_000).toISOString(),
})

test.each([
  ['one backup', [backup(1, 100)], null],
  ['backups within minutes', [backup(0, 200), backup(0.01, 100)], null],
  ['steady growth', [backup(0, 300), backup(2, 100)], 100],
  ['a defragmentation in between', [backup(0, 150), backup(1, 100), backup(2, 950), backup(3, 900)], 50],
  ['members of different sizes', [backup(0, 100), backup(1, 900, 'b'), backup(2, 100)], 0],
  ['growth long ago', [backup(0, 900), backup(9, 900), backup(20, 1)], 0],
])('the growth per day with %s', (_, backups, growth) => {
  expect(growthPerDay(backups, nowMs)).toBe(growth)
})

test.each([
  [{}, 100, '2026-11-26'],
  [{}, 0, null],
  [{}, null, null],
  [{ quotaBytes: Infinity }, 100, null],
  [{ sizeBytes: 1000 }, null, '2026-11-21'],
])('a database with %o that grows by %s is full on %s', (parts, growth, day) => {
  expect(dayWhenFull({ ...database, ...parts }, growth, nowMs)).toBe(day)
})

test('keys are counted in a backup only if it is recent and has the present size', () => {
  const backups = [backup(0.5, 590), backup(2, 590), backup(0.5, 100)]
  expect(backups.map((each) => resemblesLiveDatabase(each, [database], nowMs))).toEqual([true, false, false])
})

test.each([
  [
    'Kubernetes',
    ['/registry/events/a', '/registry/pods/x/a', '/registry/pods/y/b'],
    ['/registry/pods/', '/registry/events/'],
  ],
  [
    'custom resources',
    ['/registry/a.io/reports/x/a', '/registry/a.io/reports/y/b', '/registry/a.io/scans/a'],
    ['/registry/a.io/reports/', '/registry/a.io/scans/'],
  ],
  ['IDs below a domain', Array.from({ length: 600 }, (_, id) => `/dns/a.io/${id}/a`), ['/dns/a.io/']],
  ['IDs in the second part', Array.from({ length: 600 }, (_, id) => `users/${id}/name`), ['users/']],
  ['other separators', ['job:1', 'job:2', 'key17', 'key18'], ['job:', 'key']],
  ['control characters', ['\u001b[2J\n/a'], ['\\x1b[2J\\x0a/']],
])('the prefixes of keys with %s', (_, keys, expected) => {
  const prefixes = new Prefixes()
  for (const key of keys) prefixes.add({ key: Buffer.from(key), sizeBytes: 10, addedKeys: 1 })
  expect(prefixes.largest(20).map(({ prefix }) => prefix)).toEqual(expected)
  expect(prefixes.largest(20).reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)).toBe(10 * keys.length)
})
