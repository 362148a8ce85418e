import { existsSync } from 'node:fs'

import { expect, test } from 'vitest'

import { everyCommand, fullFiles, otherSuites, releaseFiles } from '../../gate/tiers.ts'

test('the files that the tiers name exist', () => {
  expect(fullFiles()).toContain(everyCommand.file)
  const named = Object.values(otherSuites).flat()
  expect(named.filter((file) => !existsSync(file))).toEqual([])
})

test('test:release finds a file whose helper asks for the tier, and leaves out one without further cases', () => {
  expect(releaseFiles()).toContain('test/integration/adoption/guides.test.ts')
  expect(releaseFiles()).not.toContain(everyCommand.file)
})
