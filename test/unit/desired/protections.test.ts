import { expect, test } from 'vitest'

import { differencesBetween } from '#desired/compare-process.ts'
import { currentSettings, pendingProtections, protectedNode } from '#desired/protections.ts'
import type { Node } from '#inventory/model.ts'
import { usualRelease } from '../../lab/releases/versions.ts'
import { cluster, host } from '../observe/samples.ts'

type Values = Record<string, string>

const gates = 'InitialCorruptCheck=true,CompactHashCheck=true'
const all = {
  ETCD_AUTO_COMPACTION_RETENTION: '1h',
  ETCD_FEATURE_GATES: gates,
  ETCD_WATCH_PROGRESS_NOTIFY_INTERVAL: '5s',
}
const defaults = { 'auto-compaction-retention': '1h', 'feature-gates': gates, 'watch-progress-notify-interval': '5s' }

/** The settings of node1 in a command that may turn on no protection. */
function settingsOf(settings: object, running: (Values | undefined)[]): Node['settings'] {
  const of = cluster({ version: usualRelease, settings })
  const hosts = of.nodes.map(({ name }, index) => {
    const environment = running[index]
    return [name, host(of, name, { process: environment && { executable: '', upS: 1, environment } })] as const
  })
  const pending = pendingProtections(of, { hosts: new Map(hosts) })
  return protectedNode(of, of.nodes[0] as Node, pending, hosts[0] && currentSettings(of, hosts[0][1])).settings
}

test.each<[string, object, (Values | undefined)[], Values]>([
  ['empty hosts get all', {}, [], defaults],
  ['members without them stay as they are', {}, [{}, {}, {}], {}],
  ['and so does a new member among them', {}, [undefined, {}, {}], {}],
  ['also if the inventory names one', { 'auto-compaction-retention': '8h' }, [{}, {}, {}], {}],
  ['a value that was off stays', {}, [{ ETCD_AUTO_COMPACTION_RETENTION: '0' }], { 'auto-compaction-retention': '0' }],
  [
    'other gates are applied',
    { 'feature-gates': { LeaseCheckpoint: true } },
    [{}],
    { 'feature-gates': 'LeaseCheckpoint=true' },
  ],
  ['an interrupted restart is completed', {}, [{}, all, {}], defaults],
  [
    'turning one off needs no check',
    { 'auto-compaction-retention': 0 },
    [all],
    { ...defaults, 'auto-compaction-retention': '0' },
  ],
  [
    'one under its old name counts',
    {},
    [{ ETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK: 'true' }],
    { 'feature-gates': 'InitialCorruptCheck=true' },
  ],
])('%s', (_, settings, running, expected) => {
  expect(settingsOf(settings, running)).toEqual(expected)
})

test('the check at start is no reason for a restart, but another gate is', () => {
  expect(differencesBetween(all, { ...all, ETCD_FEATURE_GATES: 'CompactHashCheck=true' })).toEqual([])
  expect(differencesBetween(all, { ...all, ETCD_FEATURE_GATES: 'InitialCorruptCheck=true' })).toEqual([
    'ETCD_FEATURE_GATES',
  ])
})
