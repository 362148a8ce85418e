import { expect, test } from 'vitest'

import { electionsDue } from '../../faults/elections.ts'
import { faultNames } from '../../faults/faults.ts'
import { nameOf } from '../../faults/operation.ts'
import { operations } from '../../faults/operations.ts'
import { otherFaults, releaseTrials, repeating, usualTrials } from '../../faults/trials.ts'

test('the usual run has a chain of kills for each operation, the long ones first, and each other fault several times', () => {
  const trials = usualTrials(operations)
  const chains = trials.filter(({ fault, event }) => fault === 'kill' && event === undefined)
  const long = operations.filter((each) => each.long).map(nameOf)
  expect(chains.map(({ operation }) => operation).toSorted()).toEqual(operations.map(nameOf).toSorted())
  expect(chains.slice(0, long.length).map(({ operation }) => operation)).toEqual(long)
  expect(trials).toEqual(expect.arrayContaining([...otherFaults]))
  expect(trials.filter(({ fault }) => fault === 'blackout')).toHaveLength(10)
  expect(trials.filter(({ fault }) => fault === 'blackout when done')).toHaveLength(operations.length)
  for (const name of faultNames) expect(trials.filter(({ fault }) => fault === name).length, name).toBeGreaterThan(1)
})

test('before a release, the controller is killed at every event, and every other fault happens once', () => {
  const trials = releaseTrials('restart', 4, 'program')
  expect(trials.filter(({ fault }) => fault === 'kill').map(({ event }) => event)).toEqual([1, 2, 3, 4])
  const others = trials.filter(({ fault }) => fault !== 'kill')
  expect(others.map(({ fault }) => fault)).toEqual(faultNames.slice(1))
  for (const { event } of others) expect(event).toBeOneOf([1, 2, 3, 4])
})

test('the same program gets the same events, and another program gets others', () => {
  expect(releaseTrials('restart', 100, 'one')).toEqual(releaseTrials('restart', 100, 'one'))
  expect(releaseTrials('restart', 100, 'one')).not.toEqual(releaseTrials('restart', 100, 'another'))
})

test('each trial has a command that repeats it', () => {
  expect(repeating({ operation: 'up: from nothing', fault: 'disk full', event: 3 })).toBe(
    "npm run test:faults -- --operation 'up: from nothing' --fault 'disk full' --event 3",
  )
})

test.each([
  ['no member was stopped', [], 'a', 0],
  ['the leader was not stopped', ['b', 'c'], 'a', 0],
  ['the leader was stopped last', ['b', 'c', 'a'], 'a', 1],
  ['all were stopped twice, each time with the leader last', ['b', 'c', 'a', 'a', 'c', 'b'], 'a', 2],
])('counts unavoidable elections if %s', (_, down, leader, due) => {
  expect(electionsDue(down, leader)).toBe(due)
})
