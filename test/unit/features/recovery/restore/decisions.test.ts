import { expect, test } from 'vitest'

import { areOfOldMembers } from '#features/recovery/restore/prove-writes.ts'
import { raiseAbove } from '#features/recovery/restore/revision.ts'
import { shortages } from '#features/recovery/restore/space.ts'
import { lossLines } from '#features/recovery/snapshot/loss.ts'
import { clusterOn } from '#inventory/paths/cluster-on.ts'
import { cluster } from '../../../observe/samples.ts'

const billion = 1_000_000_000
const ended = { clusterId: 'cc', token: '', formedAt: '', closedAt: '' }

test.each<[string, number, number, number[], number]>([
  ['nothing else is known', 0, 0, [], billion + 4],
  ['the first cluster has ended', 1, 0, [], billion + 4],
  ['a member reports a later revision', 1, 0, [3, billion + 24], 2 * billion + 24],
  ['pki/ records a later revision', 1, billion + 24, [], 2 * billion + 24],
  ['an older release has restored before', 2, 0, [], 2 * billion],
  ['the revision of a backup is unreadable', 0, 0, [Number.NaN], billion + 4],
])('the first revision after the restore of revision 4, if %s', (_, closed, etcdRevision, known, first) => {
  const store = { closed: Array.from({ length: closed }, () => ended), formed: undefined, etcdRevision }
  expect(4 + raiseAbove(4, store, known)).toBe(first)
})

test.each<[string[], string[] | undefined, boolean]>([
  [[], ['a1'], false],
  [['b1', '0'], ['a1'], true],
  [['b1', 'a1'], ['a1'], false],
  [['b1'], undefined, false],
])('whether the alarms of %j are cleared in a cluster of %j', (raisers, ids, result) => {
  const alarms = raisers.map((memberId) => ({ memberId, kind: 'NOSPACE' as const }))
  expect(areOfOldMembers(alarms, ids)).toBe(result)
})

test.each<[Record<string, number>, number[]]>([
  [{ '/var/lib/etcd': 384 }, []],
  [{ '/var/lib/etcd': 196 }, [384]],
  [{ '/var/lib/etcd': 384, '/opt/etcd/bin': 384 }, [464]],
  [{ '/var/lib/etcd': 384, '/wal': 100 }, [256]],
])('the MiB that a snapshot of 64 MiB needs and does not find in %j', (free, needed) => {
  const space = new Map(Object.entries(free).map(([path, mib]) => [path, { freeKiB: mib * 1024, fileSystem: 'ext4' }]))
  const found = shortages(clusterOn(cluster(), 'node1'), { space }, 64 * 2 ** 20)
  expect(found.map(({ neededKiB }) => neededKiB / 1024)).toEqual(needed)
})

test('the loss names time, revisions and keys, and what is unknown', () => {
  const restored = { kind: 'backup' as const, time: '2026-11-21T06:00:00Z', revision: 121, keys: 120 }
  const now = new Date('2026-11-21T09:10:00Z')
  const changes = { lost: 1, reverted: 2, returning: 100 }
  expect(lossLines({ restored, present: { revision: 125, keys: 21 }, changes, now })).toEqual([
    'all writes since 2026-11-21T06:00:00Z (3 hours ago) will be lost',
    'the data goes from revision 125 with 21 keys to revision 121 with 120 keys',
    'keys that are lost: 1, that get an older value: 2, that come back: 100',
  ])
  expect(lossLines({ restored, present: { revision: undefined }, now }).join()).toMatch(
    /unknown revision.*not compared$/,
  )
})
