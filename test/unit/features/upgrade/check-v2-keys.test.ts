import { expect, test } from 'vitest'

import { needsEnableV2, v2Problem } from '#features/upgrade/v2-keys.ts'
import { cluster, host, reading } from '../../observe/samples.ts'

const way = { from: '3.5.37', to: '3.6.18' }

test.each([
  ['v2 stored /a\n', 'still contains keys of the v2 API'],
  ['Error: open /srv/wal/member: no such file or directory', 'could not be searched for keys of the v2 API'],
])('%j refuses the upgrade', (output, message) => {
  expect(v2Problem('node1', output, way).map(({ error }) => error)).toMatchObject([
    { host: 'node1', exitCode: 3, message: expect.stringContaining(message) },
  ])
})

test.each(['', 'v2 stored /_hidden\n'])('%j does not prevent the upgrade', (output) => {
  expect(v2Problem('node1', output, way)).toEqual([])
})

test.each([
  ['3.3.25', '3.4.23', ['/a'], {}, true],
  ['3.3.25', '3.4.23', [], {}, false],
  ['3.3.25', '3.4.23', ['/a'], { 'enable-v2': false }, false],
  ['3.4.23', '3.5.30', ['/a'], {}, false],
])('from %s to %s with the v2 keys %j and the settings %j, enable-v2 is added: %s', (from, to, keys, settings, is) => {
  const of = cluster({ version: to, settings })
  const { observed } = reading({ node1: host(of, 'node1', { v2: { keys, isServed: true } }) })
  expect(needsEnableV2(of, { from, to }, observed)).toBe(is)
})
