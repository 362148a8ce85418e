import { expect, test } from 'vitest'
import { chooseLongTests, longTests } from '../../gate/long-tests.ts'

const seeds = Array.from({ length: 300 }, (_, index) => index * 7919)

test('two tests are chosen, at least one of them for changed source files', () => {
  for (const seed of seeds) {
    const chosen = chooseLongTests(seed, ['src/features/addresses/command.ts', 'README.md'])
    expect(new Set(chosen).size).toBe(2)
    expect(chosen.filter((name) => /change-ip|renumbered/.test(name)).length).toBeGreaterThanOrEqual(1)
  }
})

test('every test is chosen by some seed, even without changed files', () => {
  const seen = new Set(seeds.flatMap((seed) => chooseLongTests(seed, [])))
  expect([...seen].toSorted()).toEqual(Object.keys(longTests).toSorted())
})

test('the same seed chooses the same tests', () => {
  expect(chooseLongTests(7, ['src/pki/ca.ts'])).toEqual(chooseLongTests(7, ['src/pki/ca.ts']))
})
