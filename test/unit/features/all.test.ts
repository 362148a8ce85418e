import { readdirSync } from 'node:fs'

import { expect, test } from 'vitest'

import { suspendableOperations, traitsOf } from '#engine/operation-traits.ts'
import { allFeatures } from '#features/all.ts'

const operations = allFeatures.flatMap((feature) => Object.keys(feature.operations ?? {}))

test('the list has one feature for each directory, except past, which only other features use', () => {
  const entries = readdirSync(new URL('../../../src/features', import.meta.url), { withFileTypes: true })
  expect(new Set(allFeatures).size).toBe(entries.filter((entry) => entry.isDirectory() && entry.name !== 'past').length)
})

test('each operation that a release records is declared once', () => {
  expect(operations.toSorted()).toEqual([
    'adopt',
    'change-ip',
    'exec --rolling',
    'member add',
    'member remove',
    'member replace',
    'recover',
    'rotate-certs --ca',
    'snapshot restore',
    'snapshot restore --replace',
    'tls enable',
    'upgrade',
  ])
})

test.each([
  ['formsNewCluster', ['recover', 'snapshot restore', 'snapshot restore --replace']],
  ['keepsMembers', ['exec --rolling', 'rotate-certs --ca', 'tls enable', 'upgrade']],
  ['stopsMembers', ['exec --rolling', 'upgrade']],
  ['allowsReplacement', ['exec --rolling']],
  ['movesHosts', ['change-ip']],
] as const)('the operations with %s', (trait, expected) => {
  expect(operations.filter((name) => traitsOf({ name })[trait]).toSorted()).toEqual(expected)
})

test('only a CA rotation can be suspended, and an unknown operation has no traits', () => {
  expect(suspendableOperations()).toEqual(['rotate-certs --ca'])
  expect(traitsOf({ name: 'constructor' })).toEqual({})
})
