import { expect, test } from 'vitest'

import { historyGrows } from '#features/status/history.ts'
import { compactsItself } from '#observe/data/compactor.ts'

const nowMs = Date.parse('2026-11-21T12:00:00Z')

test.each([
  ['many old revisions', 20_000, 10, 1, 0, true],
  ['a recent compaction by any client', 20_000, 10, 1, nowMs - 60_000, false],
  ['keys that were written once', 20_000, 19_000, 50, 0, false],
  ['few small revisions', 500, 10, 1, 0, false],
  ['few large revisions', 500, 10, 50, 0, true],
])('whether the history grows with %s', (_, revisions, keys, dbSizeInUseBytes, compactedAtMs, grows) => {
  expect(historyGrows({ history: { revisions, keys, compactedAtMs }, dbSizeInUseBytes, quotaBytes: 100 }, nowMs)).toBe(
    grows,
  )
})

test('a retention of zero is no compaction', () => {
  const values = ['', '0', '0s', '30m', '1000']
  expect(values.filter((value) => compactsItself({ ETCD_AUTO_COMPACTION_RETENTION: value }))).toEqual(['30m', '1000'])
})
