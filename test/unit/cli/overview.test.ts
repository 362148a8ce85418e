import { Command } from '@commander-js/extra-typings'
import { expect, test } from 'vitest'
import { commandGroups } from '../../../src/cli/overview.ts'
import { program } from '../../../src/cli/program.ts'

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

test('each command has a group and a summary in src/cli/overview.ts', () => {
  const others = commandGroups(root.commands).find(({ title }) => title === 'Other')
  expect(others?.commands.map(({ command }) => command.name())).toBeUndefined()
})

test('a command without a group is still listed', () => {
  const command = new Command('new').description('do something new')
  expect(commandGroups([command])).toEqual([{ title: 'Other', commands: [{ command, summary: 'do something new' }] }])
})
