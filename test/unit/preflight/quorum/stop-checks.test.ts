import { expect, test } from 'vitest'

import { declaredCommands } from '#engine/command-traits.ts'
import {
  ending,
  obeying,
  removing,
  stopping,
  stoppingLike,
  stoppingNoMember,
} from '../../../simulation/stops/commands.ts'

const tried = [obeying, stopping, removing, ending].flatMap((table) => Object.keys(table))

// The test of the same name in test/programs runs the trials.
test('test/simulation/stops/commands.ts says of each command that may change a host whether it stops a member', () => {
  const listed = [...tried, ...Object.keys(stoppingLike), ...stoppingNoMember]
  const changing = [...declaredCommands()].filter(([, { kind, needs }]) => kind !== 'reads' && needs === undefined)
  expect(changing.map(([name]) => name).filter((name) => !listed.includes(name))).toEqual([])
  expect(listed.filter((name) => !declaredCommands().has(name))).toEqual([])
  expect(listed).toEqual([...new Set(listed)])
})

test('a command without a trial of its own names one that has a trial', () => {
  for (const { command } of Object.values(stoppingLike)) expect(tried).toContain(command)
})
