import { expect, test } from 'vitest'

import { layoutOf } from '#deployed/layout.ts'
import type { DesiredState } from '#desired/state.ts'
import { failIfFull } from '#features/cluster/start.ts'
import { reclaimedMark } from '#observe/data/stored-database.ts'
import type { ObservedFile, ObservedState, ReachedHost } from '#observe/state.ts'
import { guard } from '#preflight/quorum/restart.ts'
import { writtenQuotaProblems } from '#preflight/quota.ts'
import { insteadOfStart } from '#steps/catch-up.ts'
import { stopped } from '#steps/host-change.ts'
import { cluster, etcd, host, reading } from '../observe/samples.ts'

const MiB = 2 ** 20
const of = cluster()
const file = (more: Partial<ObservedFile>): ObservedFile => more as ObservedFile
const clock = (hostS: number) => ({ hostMs: 1000 * hostS, earliestMs: 0, latestMs: 0 })

/** Its file was last written 100 s ago, by a clock that is far behind the others. */
function down(name: string, storedMiB: number): ReachedHost {
  const on = host(of, name)
  const files = new Map(on.files)
    .set(layoutOf(of).env, file({ text: `ETCD_QUOTA_BACKEND_BYTES=${64 * MiB}\n` }))
    .set('/var/lib/etcd/member/snap/db', file({ modifiedS: 900 }))
  return { ...on, ...stopped(on), files, clock: clock(1000), storedBytes: storedMiB * MiB }
}

function state(storedMiB: number, { sizeMiB = 2, reclaimedAgoS = 9000, errors = [] as string[] } = {}): ObservedState {
  const running = (name: string): ReachedHost =>
    host(of, name, {
      etcd: etcd(of, name, {}, { dbSizeBytes: sizeMiB * MiB, errors }),
      clock: clock(50_000),
      files: new Map([[reclaimedMark(of), file({ modifiedS: 50_000 - reclaimedAgoS })]]),
    })
  return reading({ node1: running('node1'), node2: running('node2'), node3: down('node3', storedMiB) }).observed
}

function changes(observed: ObservedState, on?: string[]): number | undefined {
  const desired = { cluster: of, on: on && new Set(on) } as DesiredState
  return insteadOfStart(desired, of.nodes[2] as (typeof of.nodes)[number], observed)?.length
}

test.each([
  ['a file at the quota is shrunk', state(63), 1],
  ['a small file that has missed the last reclaim is shrunk', state(2, { reclaimedAgoS: 50 }), 1],
  ['a mark from the future is ignored', state(2, { reclaimedAgoS: -50 }), undefined],
  ['a file with room starts', state(40), undefined],
  ['a file as large as the others starts', state(61, { sizeMiB: 60 }), undefined],
  ['any file starts during the alarm', state(63, { errors: ['memberID:1 alarm:NOSPACE'] }), undefined],
])('%s', (_, observed, count) => {
  expect(changes(observed)).toBe(count)
})

test('in a stopped cluster a full member waits for the others, unless the quorum needs it', () => {
  const { observed } = reading({ node1: down('node1', 2), node2: down('node2', 2), node3: down('node3', 63) })
  expect(changes(observed)).toBe(0)
  expect(changes(observed, ['node1', 'node3'])).toBeUndefined()
})

test('a member that has missed a larger quota does not start with the old one', () => {
  expect(writtenQuotaProblems(of, state(63))).toEqual([])
  expect(writtenQuotaProblems(of, state(63, { sizeMiB: 70 }))).toMatchObject([
    { error: { host: 'node3', exitCode: 3 } },
  ])
})

test.each([
  [[], undefined],
  [['memberID:1 alarm:NOSPACE'], '--allow-downtime'],
  [['memberID:1 alarm:NOSPACE', 'alarm:CORRUPT'], undefined],
])('with the alarms %j, one of the last two members may be stopped with %s', (errors, flag) => {
  const refusal = guard(of, { host: 'node1', what: 'stop', why: 'asked', takesDown: 'node1' }, state(2, { errors }))
  expect([refusal?.error.exitCode, refusal?.allowedBy]).toEqual([3, flag])
})

test('no healthy member is stopped while the alarms are unknown', () => {
  const hiding = (name: string) => host(of, name, { etcd: etcd(of, name, { hidesAlarms: true }) })
  const stop = { host: 'node1', what: 'stop', why: 'asked', takesDown: 'node1' }
  const two = { node1: hiding('node1'), node2: hiding('node2') }
  expect(guard(of, stop, reading(two).observed)).toBeUndefined()
  expect(guard(of, stop, reading({ ...two, node3: hiding('node3') }).observed)?.error.exitCode).toBe(3)
})

test('start fails if a member had to start with its full file', () => {
  const process = { executable: '', upS: 1, environment: { ETCD_QUOTA_BACKEND_BYTES: String(64 * MiB) } }
  const after = (sizeMiB: number) =>
    reading({ node3: host(of, 'node3', { process, etcd: etcd(of, 'node3', {}, { dbSizeBytes: sizeMiB * MiB }) }) })
      .observed
  expect(() => failIfFull(of, state(63), after(63))).toThrow('at the quota')
  expect(() => failIfFull(of, state(63), after(2))).not.toThrow()
})
