import { expect, test } from 'vitest'

import { program } from '#cli/program.ts'
import { leafCommands } from '#cli/unknown-command.ts'
import { commandTraits } from '#engine/command-traits.ts'
import { fullCommandName } from '#session/command-options.ts'
import { exempt } from '../../faults/exempt.ts'
import { nameOf } from '../../faults/operation.ts'
import { operations } from '../../faults/operations.ts'

const commands = leafCommands(program('0.0.0', () => {})).map((command) =>
  fullCommandName(command).replace('etcd-deploy ', ''),
)
const struck = new Set(operations.map(({ command }) => command))

test('every command is tested with faults or exempt with a reason', () => {
  const forgotten = commands.filter(
    (command) => commandTraits(command).kind !== 'reads' && !struck.has(command) && !(command in exempt),
  )
  expect(forgotten, 'add them to test/faults/operations.ts or test/faults/exempt.ts').toEqual([])
})

test('no command is both tested and exempt, and all of them exist', () => {
  expect([...struck].filter((command) => command in exempt)).toEqual([])
  expect([...struck, ...Object.keys(exempt)].filter((command) => !commands.includes(command))).toEqual([])
})

test('operations have unique names', () => {
  expect(new Set(operations.map(nameOf)).size).toBe(operations.length)
})
