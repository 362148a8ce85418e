import { describe, expect, test } from 'vitest'

import { refuseStep } from '#etcd/releases/upgrade-rules.ts'
import {
  atLeast,
  checkVersion,
  compareVersions,
  minorSeries,
  parseVersion,
  releaseAdvice,
  sharesPortSafely,
} from '#etcd/releases/versions.ts'

describe('exact versions', () => {
  test.each([
    ['3.6.17', '3.6.17'],
    ['v3.6.17', '3.6.17'],
    [' 3.3.0 ', '3.3.0'],
    ['v3.8.0-rc.0', '3.8.0-rc.0'],
  ])('%j means %s', (text, version) => {
    expect(parseVersion(text)).toBe(version)
  })

  test.each([
    '3.6',
    '3',
    '3.6.x',
    '^3.6.1',
    '3.6.0-rc',
    '3.6.0-rc.01',
    '3.6.0-k3s1',
    '3.06.1',
    'vv3.6.1',
    'latest',
    '3.6.17.1',
    '',
  ])('%j is not an exact version', (text) => {
    expect(parseVersion(text)).toBeUndefined()
  })
})

test('versions are compared by number, not as text', () => {
  const sorted = ['3.4.23', '3.10.0', '3.4.3', '3.6.17', '3.5.36'].toSorted(compareVersions)
  expect(sorted).toEqual(['3.4.3', '3.4.23', '3.5.36', '3.6.17', '3.10.0'])
  expect(atLeast('3.5.0', '3.5')).toBe(true)
  expect(atLeast('3.4.45', '3.5')).toBe(false)
  expect(minorSeries('3.10.2')).toBe('3.10')
})

test("a vendor's build counts as its release", () => {
  expect(compareVersions('3.5.13-k3s1', 'v3.5.13')).toBe(0)
  expect(compareVersions('3.5.13+git', '3.5.14-rc.0')).toBeLessThan(0)
})

test('pre-releases come before their release, and have its features', () => {
  const order = ['3.7.5', '3.8.0-alpha.0', '3.8.0-beta.3', '3.8.0-rc.2', '3.8.0-rc.10', '3.8.0', '3.8.1']
  expect(order.toReversed().toSorted(compareVersions)).toEqual(order)
  expect(atLeast('3.6.0-rc.3', '3.6.0')).toBe(true)
  expect(checkVersion('3.7.0-rc.0')).toEqual({
    version: '3.7.0-rc.0',
    warnings: [expect.stringContaining('pre-release')],
  })
})

test.each([
  ['3.7.5', '3.8.0-rc.0'],
  ['3.8.0-rc.0', '3.8.0-rc.1'],
  ['3.8.0-rc.1', '3.8.0'],
])('%s may be upgraded to %s', (from, to) => {
  expect(refuseStep(from, to)).toBeUndefined()
})

describe('the version of an inventory', () => {
  test.each([3.6, undefined, null, '3.6', '3.x'])('%j is rejected with an example', (value) => {
    expect(checkVersion(value)).toMatchObject({ next: expect.stringContaining('3.6.18') })
  })

  test('versions below 3.3 are not supported', () => {
    expect(checkVersion('3.2.32')).toMatchObject({ message: expect.stringContaining('older than 3.3') })
    expect(checkVersion('3.3.0')).toMatchObject({ version: '3.3.0' })
  })

  test('a newer minor version is treated like the newest known one, with a warning', () => {
    expect(checkVersion('3.8.1')).toEqual({ version: '3.8.1', warnings: [expect.stringContaining('treated like 3.7')] })
    expect(checkVersion('4.0.0')).toHaveProperty('message')
  })
})

describe('releases that the maintainers warn of', () => {
  test.each([
    ['3.3.27', 'end of life'],
    ['3.4.45', 'end of life'],
  ])('%s causes a warning with %s', (version, reason) => {
    expect(releaseAdvice(version).join('\n')).toContain(reason)
  })

  test.each(['3.5.6', '3.5.36', '3.6.4', '3.6.17', '3.7.0', '3.7.4'])('%s causes no warning', (version) => {
    expect(releaseAdvice(version)).toEqual([])
  })
})

test.each([
  ['3.3.27', false],
  ['3.4.24', false],
  ['3.4.25', true],
  ['3.5.7', false],
  ['3.5.8', true],
  ['3.6.0', true],
])('http and https work on one port in %s: %j', (version, safely) => {
  expect(sharesPortSafely(version)).toBe(safely)
})
