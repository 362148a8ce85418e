import { expect, test } from 'vitest'

import { DeployError } from '#base/errors.ts'
import { warningOn } from '#engine/problem.ts'
import { refuse } from '#engine/refuse.ts'

const [first, second] = ['first', 'second'].map((message) => ({ error: new DeployError({ message }) }))

function refused(problems: Parameters<typeof refuse>[1], changed: string[] = [], summary?: string): unknown {
  try {
    refuse({ emit: () => {}, changed: new Set(changed) }, problems, summary)
  } catch (error) {
    return error
  }
  return undefined
}

test('a single error is thrown unchanged, without the summary', () => {
  expect(refused([first!], [], 'nothing was stopped')).toBe(first!.error)
})

test.each([
  [[], undefined, '2 problems; nothing was changed'],
  [['node1'], undefined, '2 problems'],
  [[], 'nothing was stopped', 'nothing was stopped'],
])('several errors are thrown with their number or with the summary: changed %j, %s', (changed, summary, message) => {
  expect(refused([first!, second!], changed, summary)).toMatchObject({
    message,
    problems: [first!.error, second!.error],
  })
})

test('warnings do not refuse the run', () => {
  expect(refused([{ ...first!, warning: true }])).toBeUndefined()
})

test('a warning has a code only if it is a specific one', () => {
  const events: object[] = []
  const warnings = [
    warningOn('node1', { code: 'disk-slow', message: 'slow' }),
    warningOn('node2', { message: 'other' }),
  ]
  refuse({ emit: (event) => events.push(event), changed: new Set() }, warnings)
  expect(events).toEqual([
    { type: 'warning', code: 'disk-slow', host: 'node1', message: 'slow', next: [] },
    { type: 'warning', host: 'node2', message: 'other', next: [] },
  ])
})
