import type { CommandUnknownOpts } from '@commander-js/extra-typings'
import { expect, test } from 'vitest'

import { program } from '#cli/program.ts'
import { isList } from '#cli/repeated-options.ts'
import { below, misuse } from '../../docs/parse-call.ts'
import { optionsOf } from './options-of.ts'

test.each([
  ['exec --rolling --reboot --on node1 --on node2', { on: 'node1,node2' }],
  ['restart --on node1,node2 --on=node3 --on node3', { on: 'node1,node2,node3' }],
  ['recover --gone node2 --gone node3', { gone: 'node2,node3' }],
  ['down --without node2 --without node3', { without: 'node2,node3' }],
  ['rotate-certs --only server --only peer', { only: ['server', 'peer'] }],
  ['certs issue app --san a,b --san c', { san: ['a', 'b', 'c'] }],
  ['change-ip --map a=b --map c=d', { map: 'a=b,c=d' }],
  ['status -i a.ts --inventory a.ts', { inventory: 'a.ts' }],
])('%s keeps every value', async (line, options) => {
  expect(await optionsOf(line)).toMatchObject(options)
})

test.each([
  ['down -i test.ts --inventory prod.ts', '--inventory is given twice, "test.ts" and "prod.ts"'],
  ['member replace node2 --with 10.0.0.8 --with 10.0.0.9', '--with is given twice'],
  ['exec --rolling --reboot --reboot=if-needed', '--reboot is given twice, without a value and "if-needed"'],
])('%s is a usage error', async (line, message) => {
  expect((await misuse(line.split(' ')))?.message).toContain(message)
})

test('every option whose help speaks of commas adds up', () => {
  const options = below(program('0.0.0', () => {})).flatMap((command: CommandUnknownOpts) => command.options)
  const lists = options.filter(({ description }) => /\bcommas\b/.test(description))
  expect(lists.length).toBeGreaterThan(10)
  expect(lists.filter((option) => !isList(option)).map(({ flags }) => flags)).toEqual([])
})
