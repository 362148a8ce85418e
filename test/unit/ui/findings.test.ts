import { expect, test } from 'vitest'

import { withoutRepeats } from '#ui/findings.ts'

/** Each finding is written as `host|message|advice|kind`. */
function shown(...written: string[]): string[] {
  const findings = written.map((text) => {
    const [host, message = '', advice, kind] = text.split('|')
    return { host: host || null, message, next: advice ? [advice] : [], kind }
  })
  return withoutRepeats(findings, ({ kind }) => kind).map(({ host, message, next }) =>
    [host, message, ...next].join('|'),
  )
}

test('hosts with the same finding share it', () => {
  expect(shown('a|slow|move', 'a|full', 'b|slow|move', 'b|full')).toEqual(['a, b|slow|move', 'a, b|full'])
})

test('the same advice for different figures is printed once, below all of them', () => {
  expect(shown('a|20 ms|move', 'a|full|free', 'b|30 ms|move')).toEqual(['a|20 ms', 'b|30 ms|move', 'a|full|free'])
})

test('findings with other advice, of another kind, or without a host stay as they are', () => {
  const apart = ['a|down|start a', 'b|down|start b', '|one|up', '|two|up', '|one|up']
  expect(shown(...apart)).toEqual(apart)
  expect(shown('a|old|up|note', 'b|old|up|warning')).toEqual(['a|old|up', 'b|old|up'])
})
