import { expect, test } from 'vitest'
import { operations } from '../../faults/operations.ts'
import { pageText } from '../../faults/page-text.ts'

const cells = {
  'restart · none · event 0': { program: 'now', seconds: 1 },
  'restart · kill · event 1': { program: 'now', seconds: 1 },
  'restart · kill · event 2': { program: 'earlier', seconds: 1 },
  'restart · kill · event 3': { program: 'now', seconds: 1, failure: 'a write was lost' },
  'restart · kill · event 4': { program: 'earlier', seconds: 1, failure: 'mended since' },
}
const page = pageText({ seed: 7, events: { restart: 4 }, cells }, 'now', ['today'])

test('results of an older program are marked, and its failures count as not tried', () => {
  // One run without a fault and seven other faults, and the run without a fault of every other operation.
  const all = 4 + 8 + operations.length - 1
  expect(page).toContain(
    `**2 of ${all} passed with the commit below, 1 passed with an older version and were not tried again, 1 failed, ${all - 4} not tried yet, the events of`,
  )
  expect(page).toContain(
    '| restart | 4 | 1 passed, 1 passed with an older version, 1 FAILED, 1 not tried yet | not tried yet (event ',
  )
  expect(page).not.toContain('mended since')
})

test('a failure is listed with its reason and the command that repeats it', () => {
  expect(page).toContain('## restart · kill · event 3\n\na write was lost\n')
  expect(page).toContain("SEED=7 npm run test:faults -- --operation 'restart' --fault 'kill' --event 3 --again")
})
