import { expect, test } from 'vitest'

import type { OperationRecord } from '#engine/operation.ts'
import { allWaves } from '#engine/plan.ts'
import type { EndpointStatus } from '#etcd/etcdctl-output.ts'
import { awaitStorageVersion, cancelDowngrade, downgradeStage, enableDowngrade } from '#features/upgrade/downgrade.ts'
import {
  recordToResume,
  retargetedUpgradePath,
  upgradePathArguments,
  recordedUpgradePath,
  upgradePathTo,
  type UpgradePath,
} from '#features/upgrade/upgrade-path.ts'
import type { ObservedState } from '#observe/state.ts'
import { desiredState } from '../../desired/samples.ts'
import { cluster, etcd, host, stopped } from '../../observe/samples.ts'
import { bootstrapped } from '../../steps/quorum-states.ts'

const [lower, higher] = [cluster({ version: '3.5.37' }), cluster({ version: '3.6.18' })]
const states: Record<string, Partial<EndpointStatus>> = {
  high: { version: '3.6.18', storageVersion: '3.6.0' },
  upgraded: { version: '3.6.18', storageVersion: '3.5.0' },
  enabled: { version: '3.6.18', storageVersion: '3.6.0', downgradeTo: '3.5.0' },
  converted: { version: '3.6.18', storageVersion: '3.5.0', downgradeTo: '3.5.0' },
  low: { version: '3.5.37', storageVersion: undefined },
}

function members(words: string): ObservedState {
  const hosts = words.split(' ').map((word, index) => {
    const name = `node${index + 1}`
    return [
      name,
      word === 'down' ? stopped(lower, name) : host(lower, name, { etcd: etcd(lower, name, {}, states[word]) }),
    ] as const
  })
  return { hosts: new Map(hosts) }
}

test.each([
  ['high high high', false, 'enable, wait wait wait'],
  ['upgraded upgraded upgraded', false, 'enable'],
  ['converted enabled converted', false, 'wait'],
  ['converted converted down', false, ''],
  ['down down down', false, ''],
  ['converted converted converted', true, ''],
  ['low converted down', true, ''],
  ['low low upgraded', true, ''],
])('with the members %s, the restarts may begin: %s', (words, isReached, changes) => {
  const observed = members(words)
  const desired = desiredState(lower, observed, bootstrapped)
  const stage = downgradeStage([enableDowngrade, awaitStorageVersion])
  expect(stage.reached(desired, observed)).toBe(isReached)
  const waves = allWaves(stage, desired, observed).map((wave) => wave.map(({ what }) => what.split(' ')[0]).join(' '))
  expect(waves.join(', ')).toBe(changes)
})

test('only the way to the higher release cancels a downgrade', () => {
  const observed = members('converted converted converted')
  expect(cancelDowngrade.next(desiredState(higher, observed, bootstrapped), observed)).toHaveLength(1)
  expect(cancelDowngrade.next(desiredState(lower, observed, bootstrapped), observed)).toEqual([])
})

test('a recorded downgrade can be turned back and forth while both releases run', () => {
  const way = recordedUpgradePath({ args: upgradePathArguments(upgradePathTo(lower, members('high high high'))!) })
  expect(way).toEqual({ from: '3.6.18', to: '3.5.37', downgrade: 'begun' })
  const back = retargetedUpgradePath(way, higher, members('low low converted'))
  expect(back).toEqual({ from: '3.5.37', to: '3.6.18', downgrade: 'cancelled' })
  expect(retargetedUpgradePath(back!, lower, members('low low converted'))).toEqual(way)
  expect(retargetedUpgradePath(way, higher, members('low low low'))).toBeUndefined()
})

const recordOf = (way: UpgradePath): OperationRecord => ({
  name: 'upgrade',
  args: upgradePathArguments(way),
  finish: 'etcd-deploy upgrade',
  since: '2026-03-01T12:00:00.000Z',
  controller: 'anna@laptop',
  told: [],
})
const rollback = { from: '3.6.18', to: '3.5.37' }

test('a rollback becomes a downgrade once a repair has removed the last member of the old release', () => {
  const resumed = recordToResume(lower, recordOf(rollback), members('high high high'))
  expect(resumed).toEqual(recordOf({ ...rollback, downgrade: 'begun' }))
})

test.each<[string, UpgradePath, string]>([
  ['a rollback with a member of the old release', rollback, 'upgraded low upgraded'],
  ['a rollback with a member that was not read', rollback, 'upgraded upgraded'],
  ['a downgrade', { ...rollback, downgrade: 'begun' }, 'high high high'],
  ['an upgrade', { from: '3.5.37', to: '3.6.18' }, 'low low low'],
])('%s resumes unchanged', (_, way, words) => {
  const record = recordOf(way)
  expect(recordToResume(lower, record, members(words))).toBe(record)
})

test('a rollback that etcd cannot turn into a downgrade is refused', () => {
  const record = recordOf({ from: '3.5.37', to: '3.4.40' })
  expect(() => recordToResume(lower, record, members('low low low'))).toThrow(
    expect.objectContaining({ code: 'cannot-resume', next: [expect.stringContaining('etcd-deploy upgrade 3.5.37')] }),
  )
})
