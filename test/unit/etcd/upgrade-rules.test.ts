import { expect, test } from 'vitest'

import { needsFreshSnapshots, refuseStep } from '#etcd/releases/upgrade-rules.ts'
import { isUnknownRelease } from '#etcd/releases/versions.ts'

test.each([
  ['3.5.16', '3.5.37'],
  ['3.5.37', '3.5.16'],
  ['3.3.25', '3.4.23'],
  ['3.4.23', '3.5.16'],
  ['3.5.32', '3.6.18'],
  ['3.6.11', '3.7.5'],
  ['3.7.5', '3.6.18'],
  ['3.6.18', '3.5.37'],
  ['3.7.5', '3.8.0'],
  ['3.8.0', '3.8.1'],
])('an upgrade from %s to %s is supported', (from, to) => {
  expect(refuseStep(from, to)).toBeUndefined()
})

test.each([
  ['3.7.5', '3.5.37', /more than one minor release/, /first downgrade to a release of 3\.6/],
  ['3.5.37', '3.4.23', /cannot downgrade/, /snapshot restore/],
  [
    '3.5.37',
    '3.7.5',
    /more than one minor release/,
    /first upgrade to 3\.6\.11 or newer: etcd-deploy upgrade 3\.6\.11/,
  ],
  ['3.3.25', '3.7.5', /more than one minor release/, /first upgrade to a release of 3\.4/],
  ['3.5.31', '3.6.18', /bugs that affect the upgrade to 3\.6/, /upgrade 3\.5\.32/],
  ['3.6.10', '3.7.5', /bugs that affect the upgrade to 3\.7/, /upgrade 3\.6\.11/],
  ['3.8.1', '3.9.0', /does not know etcd 3\.8/, /newer release of etcd-deploy/],
  ['3.8.1', '3.10.0', /does not know etcd 3\.8/, /newer release of etcd-deploy/],
  ['3.8.1', '3.7.5', /does not know etcd 3\.8/, /snapshot restore/],
])('an upgrade from %s to %s is refused', (from, to, message, next) => {
  expect(refuseStep(from, to)).toEqual({
    message: expect.stringMatching(message) as string,
    next: expect.arrayContaining([expect.stringMatching(next)]) as string[],
  })
})

test('an upgrade to another minor version needs fresh snapshots from 3.5 on', () => {
  expect(needsFreshSnapshots('3.4.23', '3.5.37')).toBe(false)
  expect(needsFreshSnapshots('3.5.16', '3.5.37')).toBe(false)
  expect(needsFreshSnapshots('3.5.37', '3.6.18')).toBe(true)
  expect(needsFreshSnapshots('3.6.18', '3.7.5')).toBe(true)
})

test('no upgrade from 3.8 waits for .snap files, which that version no longer writes', () => {
  // While 3.8 is unknown, `refuseStep` refuses each upgrade from it.
  const waits = !isUnknownRelease('3.8.0') && needsFreshSnapshots('3.8.0', '3.9.0')
  expect(waits, 'needsFreshSnapshots must return false from 3.8 on').toBe(false)
})

test.each([
  ['3.5.16', '3.7.5', ['3.5.32', '3.6.11', '3.7.5']],
  ['3.4.23', '3.6.18', ['3.5.32', '3.6.18']],
  ['3.3.25', '3.5.37', ['RELEASE', '3.5.37']],
  ['3.7.5', '3.5.37', ['RELEASE', '3.5.37']],
])('the advice from %s to %s has the whole route, and no step of it is refused', (from, to, route) => {
  const advised = refuseStep(from, to)?.next.flatMap((line) => /etcd-deploy upgrade (\S+)$/.exec(line)?.[1] ?? [])
  expect(advised).toEqual(route)
  if (route.includes('RELEASE')) return
  for (const [index, release] of route.entries()) expect(refuseStep(route[index - 1] ?? from, release)).toBeUndefined()
})
