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

test('before a release, each operation gets one of the faults that usually hit only a few', () => {
  const trials = operations.flatMap((each) => releaseTrials(nameOf(each), 4, '1.0.0'))
  expect(new Set(trials.map(({ operation, fault }) => operation + fault)).size).toBe(operations.length)
  expect(new Set(trials.map(({ fault }) => fault))).toEqual(
    new Set(['Ctrl-C', 'ssh reset', 'frozen', 'peers cut off', 'disk full', 'no sudo']),
  )
  expect(new Set(trials.map(({ event }) => event))).toEqual(new Set([1, 2, 3, 4]))
})

test('the same version gets the same trials, and another version gets others', () => {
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
