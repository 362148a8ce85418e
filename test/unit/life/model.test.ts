import { expect, test } from 'vitest'

import { usualRelease } from '../../lab/releases/versions.ts'
import { afterRestore, keyProblems, unplannedRestarts, type Data } from '../../life/model.ts'

const revisions = { saved: 10, later: 11, new: 1e9 + 20 }
const data: Data = {
  writes: Object.entries(revisions).map(([key, revision]) => ({ key, revision })),
  dropped: [],
  leases: Object.values(revisions).map((revision, id) => ({ id, revision })),
  snapshots: Object.entries(revisions).map(([file, revision]) => ({ file, revision, version: usualRelease })),
}
const restore = { revision: 10, isExact: true }

test.each([
  [['saved', 'new'], true, []],
  [['new'], true, ['lacks saved']],
  [['saved'], true, ['lacks new']],
  [['saved', 'later', 'new'], true, ['has later']],
  [['saved', 'later', 'new'], false, []],
])('the keys %j after a restore (its revision is known: %s) have the problems %j', (keys, isExact, problems) => {
  const expected = afterRestore(data, { ...restore, isExact }, 1e9 + 30)
  expect(keyProblems(expected, 'node1', new Set(keys))).toEqual(problems.map((each) => expect.stringContaining(each)))
})

test('a restore drops later leases and snapshots', () => {
  expect(afterRestore(data, restore, 1e9 + 30)).toMatchObject({
    leases: [{ id: 0 }, { id: 2 }],
    snapshots: [{ file: 'saved' }, { file: 'new' }],
  })
})

test.each([
  [['a', 'b'], ['b', 'a'], []],
  [['a', 'b'], ['a'], []],
  [['a'], ['a', 'b', 'a'], ['b', 'a']],
])('with the plan %j, the restarts %j have %j too many', (planned, made, unplanned) => {
  expect(unplannedRestarts(planned, made)).toEqual(unplanned)
})
