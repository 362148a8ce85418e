import { expect, test } from 'vitest'

import { lastStarts } from '#features/status/read.ts'

const starting = 'Starting etcd.service - etcd member node1 of cluster prod...\n'
const ran = `${starting}dial tcp 10.0.0.2:2380: connection refused\nStopped etcd.service - etcd member node1 of cluster prod.\n`
const crashed = `${starting}panic: assertion failed: Page expected to be: 426\netcd.service: Failed with result 'exit-code'.\n`

test.each([
  ['the present start, not an earlier one that ended normally', ran + starting, starting],
  [
    'also the start before if it failed, as a member that crashes again has logged no cause yet',
    ran + crashed + starting,
    crashed + starting,
  ],
  ['all lines of a member that has run for long', 'dial tcp\n', 'dial tcp\n'],
])('the cause of a problem is searched in %s', (_, journal, expected) => {
  expect(lastStarts(journal)).toBe(expected)
})
