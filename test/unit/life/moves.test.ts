import { expect, test } from 'vitest'

import { seededRandom } from '../../instruments/seeded.ts'
import { usualRelease } from '../../lab/releases/versions.ts'
import { declaredNames, kindOf } from '../../life/commands.ts'
import { secretsOf, type Model } from '../../life/model.ts'
import { exempt, moves } from '../../life/moves.ts'
import { drawStep, tallyText, type Step, type Success } from '../../life/step.ts'

const played = moves.flatMap(({ commands }) => Object.keys(commands))
const model: Model = {
  inventory: { cluster: 'test', version: usualRelease, nodes: { node1: {}, node2: {}, node3: {} } },
  secrets: secretsOf(0),
  replacedPasswords: [],
  revoked: [],
  isAuthOn: true,
  isPaused: false,
  data: { writes: [], dropped: [], leases: [], snapshots: [] },
}
const complete: Success[] = moves.flatMap(({ name: move, commands }) =>
  Object.keys(commands).flatMap((command) =>
    [true, false, false].map((isAfterFault) => ({ move, command, isAfterFault })),
  ),
)

test('every command that changes something is in a move, or exempt with a reason', () => {
  const unplayed = declaredNames.filter((name) => kindOf(name.split(' ')) !== 'reads' && !played.includes(name))
  expect(unplayed.toSorted(), 'see test/life/moves.ts').toEqual(Object.keys(exempt).toSorted())
})

test('moves have unique names and declared commands', () => {
  expect(new Set(moves.map(({ name }) => name)).size).toBe(moves.length)
  expect(played.filter((name) => !declaredNames.includes(name))).toEqual([])
})

test('the seed decides the steps, and only possible moves are drawn', () => {
  expect(stepsOf(1, [])).toEqual(stepsOf(1, []))
  expect(stepsOf(2, [])).not.toEqual(stepsOf(1, []))
  const drawn = new Set(stepsOf(1, []).map(({ move }) => move))
  expect([drawn.has('add a member'), drawn.has('remove a member')]).toEqual([true, false])
})

test('a command that has not succeeded after a fault is preferred, and marked in the tally', () => {
  const lacking = complete.map((each) => (each.command === 'restart' ? { ...each, isAfterFault: false } : each))
  const struck = (tally: Success[]): number =>
    stepsOf(1, tally).filter(({ fault }) => fault?.command === 'restart').length
  expect(struck(lacking)).toBeGreaterThan(3 * struck(complete))
  expect(tallyText(moves, lacking).match(/^.*too few$/gm)).toEqual([expect.stringMatching(/^restart +3 +0 /)])
})

function stepsOf(seed: number, tally: Success[]): Step[] {
  const random = seededRandom(seed)
  return Array.from({ length: 500 }, () => drawStep(moves, model, tally, random))
}
