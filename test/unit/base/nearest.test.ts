import { expect, test } from 'vitest'

import { nearest } from '#base/nearest.ts'

const words = ['quota-backend-bytes', 'heartbeat-interval', 'election-timeout', 'name', 'logger', 'log-level']

test.each([
  ['quota-backend-byte', 'quota-backend-bytes'],
  ['qouta-backend-bytes', 'quota-backend-bytes'],
  ['Heartbeat-Interval', 'heartbeat-interval'],
  ['heartbeatinterval', 'heartbeat-interval'],
  ['nmae', 'name'],
  ['loger', 'logger'],
])('%s → %s', (typed, meant) => {
  expect(nearest(typed, words)).toBe(meant)
})

test.each(['x', 'colour', 'something-else-entirely', ''])(
  'returns nothing for %j, which resembles no candidate',
  (typed) => {
    expect(nearest(typed, words)).toBeUndefined()
  },
)

test('returns the most similar candidate in any order', () => {
  expect(nearest('log-leve', ['logger', 'log-level', 'log-lever'])).toBe('log-level')
  expect(nearest('log-levex', ['logger', 'log-level'].toReversed())).toBe('log-level')
})

test('counts a swap of neighbours as one mistake', () => {
  expect(nearest('cleint', ['client', 'clever'])).toBe('client')
  expect(nearest('paln', ['plan'], 1)).toBe('plan')
})
