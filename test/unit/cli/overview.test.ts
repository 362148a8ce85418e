import { Command } from '@commander-js/extra-typings'
import { expect, test } from 'vitest'

import { commandGroups } from '#cli/overview.ts'
import { program } from '#cli/program.ts'
import { helpListing } from '#session/declare-command.ts'

const root = program('0.0.0', () => {})
const lines = root
  .configureOutput({ getOutHelpWidth: () => 80 })
  .helpInformation()
  .split('\n')

test('--help lists each command once, in one line of at most 80 columns', () => {
  for (const command of root.commands)
    expect(lines.filter((line) => line.startsWith(`  ${command.name()} `))).toHaveLength(1)
  expect(lines.filter((line) => line.length > 80 || line.startsWith('   '))).toEqual([])
})

test('each command declares its group and its summary', () => {
  expect(root.commands.filter((command) => helpListing(command) === undefined).map((each) => each.name())).toEqual([])
})

test('a command without a group is still listed', () => {
  const command = new Command('new').description('do something new')
  expect(commandGroups([command]).at(-1)?.commands).toMatchObject([{ command, summary: 'do something new' }])
})
