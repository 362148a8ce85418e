import { expect, test } from 'vitest'

import { advisoriesOf } from '#etcd/releases/advisories.ts'
import { releaseProblems } from '#preflight/releases/problems.ts'
import { cluster, etcd, host } from '../observe/samples.ts'

test.each([
  ['3.4.7', '11651', '3.4.8'],
  ['3.4.8', '11651', undefined],
  ['3.4.45', '13766', undefined],
  ['3.5.2', '13766', '3.5.3'],
  ['3.5.3', '13766', undefined],
  ['3.4.30', '15247', '3.4.31'],
  ['3.5.12', '15247', '3.5.13'],
  ['3.5.13', '15247', undefined],
  ['3.4.35', '19249', '3.4.36'],
  ['3.5.17', '19249', '3.5.18'],
  ['3.6.0', '19249', undefined],
  ['3.5.15', '19406', undefined],
  ['3.5.16', '19406', '3.5.19'],
  ['3.5.18', '19406', '3.5.19'],
  ['3.6.0', '19406', undefined],
  ['3.6.3', '20387', '3.6.4'],
  ['3.3.25', 'CVE-2026-33413', '3.4.42'],
  ['3.5.28', 'CVE-2026-33413', undefined],
  ['3.6.8', 'CVE-2026-33413', '3.6.9'],
  ['3.7.0', 'CVE-2026-33413', undefined],
  ['3.7.0', 'GHSA-6vch-q96h-7gc3', '3.7.1'],
  ['3.6.14', 'SaveDBFrom', '3.6.15'],
  ['3.5.35', 'Alarm', '3.5.36'],
  ['3.6.0', 'Alarm', undefined],
])('for %s, the fix of %s is in %s', (version, name, fixedIn) => {
  expect(advisoriesOf(version).find(({ id }) => id.endsWith(name))?.fixedIn).toBe(fixedIn)
})

test('a running release causes one warning with the release that fixes all its bugs, also if a fixed one is wanted', () => {
  const of = cluster()
  const hosts = new Map(
    of.nodes.map(({ name }) => [name, host(of, name, { etcd: etcd(of, name, {}, { version: '3.6.3' }) })]),
  )
  const problems = releaseProblems('3.6.18', { hosts })
  expect(problems).toMatchObject([{ warning: true, error: { message: expect.stringContaining('3.6.3') } }])
  expect(problems[0]?.error.next.at(-1)).toContain('etcd-deploy upgrade 3.6.18')
})

test.each([
  ['3.5.36', '3.5.37'],
  ['3.6.17', '3.6.18'],
  ['3.7.4', '3.7.5'],
])('%s causes a warning, and %s none', (version, fixed) => {
  expect(releaseProblems(version)[0]?.error.next.at(-1)).toContain(`use ${fixed} or newer`)
  expect(releaseProblems(fixed)).toEqual([])
})
