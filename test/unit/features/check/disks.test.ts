import { expect, test } from 'vitest'

import { memberDisk } from '#features/check/disks.ts'
import { readSlowDisks } from '#features/status/slow-disks.ts'
import { p99Ms, slowOperations } from '#observe/disk/latency.ts'
import { slowDisk } from '#preflight/slow-disk.ts'
import { cluster, metrics } from '../../observe/samples.ts'
import { disk, hardware } from './samples.ts'

test.each([
  ['no writes', disk({}, {}), undefined, []],
  ['a fast disk', disk({ 2: 1000 }), 1.99, []],
  ['2 % slow writes', disk({ 1: 980, 30: 20 }), 24, ['fsync']],
  ['0.5 % slow writes', disk({ 1: 995, 30: 5 }), 0.99, []],
  ['two outliers in a small sample', disk({ 1: 98, 30: 2 }), 24, []],
  ['a stalled disk', disk({ 9000: 1 }), 8192, ['fsync']],
  ['slow commits', disk({ 2: 100 }, { 60: 10 }), 1.99, ['commit']],
])('percentile and limits: %s', (_, histograms, ms, slow) => {
  expect(p99Ms(histograms.fsync)?.toFixed(2)).toBe(ms?.toFixed(2))
  expect(slowOperations(histograms)).toEqual(slow)
})

const slow = disk({ 30: 100 })

test.each([
  ['is on nfs4', slow, hardware({}, { type: 'nfs4' })],
  ['a cgroup limits', slow, hardware({ isLimited: true, load: 20 })],
  ['rotating', slow, hardware({}, { rotates: true })],
  ['overloaded', slow, hardware({ load: 9 })],
  ['shares the disk', slow, hardware({}, { mount: '/' })],
  ['large writes', disk({ 1: 100 }, { 60: 10 }), hardware()],
  ['too few IOPS', slow, hardware()],
])('the likely reason: %s', (reason, histograms, found) => {
  expect(slowDisk(histograms, found)?.message).toContain(reason)
})

test.each([
  ['a disk that has become slow', { 1: 9000 }, { 1: 9000, 500: 6 }, 1, 'member', { 500: 6 }],
  ['a disk that has recovered', { 500: 100 }, { 500: 100, 1: 50 }, 1, 'member', { 1: 50 }],
  ['an idle member', { 1: 200 }, { 1: 201 }, 1, 'member since start', { 1: 201 }],
  ['a restarted member', { 1: 50 }, { 2: 200 }, 2, 'member since start', { 2: 200 }],
])('two readings of %s', (_, first, second, startedAtMs, source, counted) => {
  expect(
    memberDisk(
      metrics({}, { disk: disk(first), startedAtMs: 1 }).metrics,
      metrics({}, { disk: disk(second), startedAtMs }).metrics,
    ),
  ).toMatchObject({ source, histograms: { fsync: { buckets: disk(counted).fsync.buckets } } })
})

test('status warns of a slow disk even if its host cannot be read, but not after the first few writes', async () => {
  const disks = Object.entries({ node1: disk({ 1: 500 }), node2: slow, node3: disk({ 30: 20 }) })
  const context = { cluster: cluster(), connections: new Map(), emit: () => {}, signal: new AbortController().signal }
  const wire = new Map(disks.map(([name, each]) => [name, metrics({}, { disk: each })]))
  expect(await readSlowDisks(context, wire)).toMatchObject([
    { host: 'node2', message: expect.stringContaining('fsync 32 ms (limit: 10)') },
  ])
})
