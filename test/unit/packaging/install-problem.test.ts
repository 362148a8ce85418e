import { readFileSync } from 'node:fs'

import { expect, test } from 'vitest'

import { installProblem } from '../../../packaging/install-problem.mjs'

test.for(['18.20.4', '20.0.0', '20.18.3', '21.7.3', '22.0.0', '22.11.0'])('Node %s is refused', (version) => {
  expect(installProblem('linux', version)).toContain(`22.12 or newer, but this is ${version}`)
})

test.for(['20.19.0', '22.12.0', '23.0.0', '26.1.0'])('Node %s is accepted', (version) => {
  expect(installProblem('darwin', version)).toBeUndefined()
})

test('Windows is sent to WSL 2', () => {
  expect(installProblem('win32', '24.0.0')).toContain('WSL 2')
})

test('no compiled part of the build tools needs other versions of Node', () => {
  type Locked = { optional?: boolean; os?: string[]; engines?: { node?: string } }
  const { packages } = JSON.parse(readFileSync('package-lock.json', 'utf8')) as { packages: Record<string, Locked> }
  const ranges = Object.values(packages).flatMap(({ os, engines }) => (os?.includes('linux') && engines?.node) || [])
  const fitsAll = /^>= ?1\d\./
  expect(new Set(ranges.filter((range) => !fitsAll.test(range)))).toEqual(new Set(['^20.19.0 || >=22.12.0']))
})
