import { readFileSync } from 'node:fs'

import { expect, test } from 'vitest'

interface Locked {
  integrity?: string
  resolved?: string
}

const lockFile = new URL('../../../package-lock.json', import.meta.url)
const { '': _own, ...packages } = (JSON.parse(readFileSync(lockFile, 'utf8')) as { packages: Record<string, Locked> })
  .packages

const lockedWith = (isWrong: (locked: Locked) => boolean): string[] =>
  Object.entries(packages).flatMap(([path, locked]) => (isWrong(locked) ? [path] : []))

test('every locked package has a checksum, also those for other platforms', () => {
  expect(lockedWith(({ integrity }) => integrity?.startsWith('sha512-') !== true)).toEqual([])
})

test('no locked package is tied to a registry', () => {
  expect(lockedWith(({ resolved }) => resolved !== undefined)).toEqual([])
})
