import { expect, test } from 'vitest'

import { changedDefaults } from '#features/upgrade/changed-defaults.ts'
import { cluster } from '../../observe/samples.ts'

test.each([
  ['3.3.25', '3.4.23', {}, ['enable-v2: false instead of true', 'cors: * instead of none']],
  ['3.4.23', '3.5.30', {}, ['pre-vote: true instead of false', 'backend-bbolt-freelist-type: map instead of array']],
  [
    '3.5.37',
    '3.6.18',
    {},
    ['snapshot-count: 10000 instead of 100000', 'v2-deprecation: write-only instead of not-yet'],
  ],
  ['3.5.37', '3.6.18', { 'snapshot-count': 5 }, ['v2-deprecation: write-only instead of not-yet']],
  ['3.6.18', '3.7.5', {}, []],
  ['3.5.16', '3.5.30', {}, []],
])('from %s to %s with the settings %j, these defaults change: %j', (from, to, settings, expected) => {
  const lines = changedDefaults(cluster({ version: to, settings }), { from, to })
  expect(lines.map((line) => line.replace(/.* default for /, ''))).toEqual(expected)
})
