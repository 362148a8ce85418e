import { expect, test } from 'vitest'

import { withoutProtections, withProtections } from '#etcd/settings/protections.ts'
import { checkSettings } from '#etcd/settings/settings.ts'

const hourly = { 'auto-compaction-retention': '1h' }
const checked = { ...hourly, 'experimental-initial-corrupt-check': 'true' }
const of34 = { ...checked, 'experimental-watch-progress-notify-interval': '5s' }
const of36 = {
  ...hourly,
  'feature-gates': 'InitialCorruptCheck=true,CompactHashCheck=true',
  'watch-progress-notify-interval': '5s',
}

test.each([
  ['3.3.25', hourly],
  ['3.4.10', checked],
  ['3.4.23', of34],
  ['3.5.9', of34],
  ['3.5.10', { ...of34, 'experimental-compact-hash-check-enabled': 'true' }],
  ['3.6.18', of36],
  ['3.7.5', of36],
])('etcd %s gets the protections that it has', (version, values) => {
  expect(withProtections({}, version)).toEqual(values)
  expect(checkSettings(values, version)).toEqual({ values, problems: [], warnings: [] })
})

test.each<[string, Record<string, string>, Record<string, string>]>([
  [
    'another gate',
    { 'feature-gates': 'LeaseCheckpoint=true' },
    { 'feature-gates': 'LeaseCheckpoint=true,InitialCorruptCheck=true,CompactHashCheck=true' },
  ],
  [
    'a gate that is off',
    { 'feature-gates': 'CompactHashCheck=false' },
    { 'feature-gates': 'CompactHashCheck=false,InitialCorruptCheck=true' },
  ],
  [
    'the flag of a gate',
    { 'experimental-initial-corrupt-check': 'false' },
    { 'feature-gates': 'CompactHashCheck=true' },
  ],
  ['no compaction', { 'auto-compaction-retention': '0' }, {}],
  ['the mode revision', { 'auto-compaction-mode': 'revision' }, { 'auto-compaction-retention': '10000' }],
])('the defaults fit beside %s', (_, explicit, added) => {
  const values = withProtections(explicit, '3.6.18')
  expect(values).toEqual({ ...of36, ...explicit, ...added })
  expect(checkSettings(values, '3.6.18').problems).toEqual([])
})

test('a flag under its old name is not set again under the new one, which etcd would refuse', () => {
  const values = withProtections({ 'experimental-watch-progress-notify-interval': '1m' }, '3.6.18')
  expect(values).not.toHaveProperty('watch-progress-notify-interval')
})

test.each(['3.3.25', '3.5.30', '3.7.5'])('with %s, protections that are written out as off stay off', (version) => {
  const off = withoutProtections({}, version)
  expect(withProtections(off, version)).toEqual(off)
  expect(checkSettings(off, version).problems).toEqual([])
})
