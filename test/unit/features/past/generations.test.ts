import { expect, test } from 'vitest'

import type { Moment } from '#etcd/moment.ts'
import { generationAt, type ClusterGeneration } from '#features/past/generations.ts'
import { Timeline } from '#features/past/keys/timeline.ts'

const raise = 1e9
const old = { clusterId: 'old', first: 100, last: 1060, beginMs: 10, endMs: 20, isRestored: false } as ClusterGeneration
const raised: ClusterGeneration = {
  ...old,
  clusterId: 'new',
  first: raise + 1060,
  last: raise + 1100,
  beginMs: 30,
  endMs: Infinity,
  isRestored: true,
}
const notRaised: ClusterGeneration = { ...raised, first: 1000, last: 1010 }
const unrelated: ClusterGeneration = { ...notRaised, isRestored: false }
const time = (timeMs: number): Moment => ({ kind: 'time', timeMs })
const revision = (number: number): Moment => ({ kind: 'revision', revision: number })

test.each<[string, ClusterGeneration, Moment, string | undefined]>([
  ['a time before all clusters', raised, time(5), undefined],
  ['a time before the restore', raised, time(25), 'old'],
  ['a time after the restore', raised, time(30), 'new'],
  ['a revision before the restore', raised, revision(1059), 'old'],
  ['a revision before the first backup', raised, revision(50), 'old'],
  ['a revision after the restore', raised, revision(raise + 1070), 'new'],
  ['a revision that both clusters had', notRaised, revision(1005), 'new'],
  ['a revision that only the earlier cluster has reached', notRaised, revision(1059), 'old'],
  ['a compacted revision of a cluster that began empty', unrelated, revision(500), 'new'],
])('finds the cluster for %s', (_, present, moment, expected) => {
  expect(generationAt([old, present], moment, 'new')?.clusterId).toBe(expected)
})

test('the user must choose between two ended clusters that both fit', () => {
  const eras = [old, { ...old, clusterId: 'other' }]
  expect([time(15), revision(500)].map((moment) => generationAt(eras, moment, undefined))).toEqual([
    undefined,
    undefined,
  ])
})

test('the revisions that a restore has skipped are neither searched nor missing', () => {
  const timeline = new Timeline([old, raised], raised, '')
  expect(timeline.lastRevisions(100, raised.last).from).toBe(1001)
  expect(timeline.withoutJumps([{ from: 1061, to: raise + 1065 }])).toEqual([{ from: raise + 1061, to: raise + 1065 }])
  expect(new Timeline([old, unrelated], unrelated, '').lineage).toEqual([unrelated])
})
