import { expect, test } from 'vitest'

import { warnOfCount } from '#features/recovery/restore/report.ts'
import { revisionsText } from '#features/recovery/restore/revision.ts'
import { lossLines } from '#features/recovery/snapshot/loss.ts'
import { cluster, reading } from '../../../observe/samples.ts'

test.each([
  [3, ' up to revision 3, and continues from revision 7'],
  [7, ' up to revision 7'],
  [undefined, ''],
])('a cluster at revision 7 with the data of revision %s', (saved, text) => {
  expect(revisionsText(saved, reading().observed)).toBe(text)
})

test.each([
  [2, 0, 1],
  [2, 1, 0],
  [3, 1, 0],
])('%i members, after %i are gone, get %i warnings of their number', (count, gone, warnings) => {
  const three = cluster()
  const events: unknown[] = []
  const session = {
    cluster: { ...three, nodes: three.nodes.slice(0, count) },
    emit: (event: unknown) => void events.push(event),
  }
  warnOfCount(session, three.nodes.slice(0, gone))
  expect(events).toHaveLength(warnings)
})

test('a restore of the same keys does not claim that all writes are lost', () => {
  const restored = { kind: 'backup', time: undefined, revision: 9 } as const
  const changes = { lost: 0, reverted: 0, returning: 0 }
  expect(lossLines({ restored, present: { revision: 9 }, changes, now: new Date() })).toEqual([
    'all keys keep their values, but any changes to leases since the snapshot will be lost',
    'the data goes from revision 9 to revision 9',
  ])
})
