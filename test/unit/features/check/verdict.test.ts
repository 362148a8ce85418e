import { expect, test } from 'vitest'

import type { DiskMeasured } from '#features/check/disks.ts'
import type { CheckJson } from '#features/check/model.ts'
import { medianMs } from '#features/check/network.ts'
import { checkText } from '#features/check/text.ts'
import { timingFor, withTiming } from '#features/check/timing.ts'
import { verdictOf } from '#features/check/verdict.ts'
import type { Hardware } from '#observe/disk/hardware.ts'
import type { ReachedHost } from '#observe/state.ts'
import { noColors } from '#ui/colors.ts'
import { cluster, host, reading } from '../../observe/samples.ts'
import { disk, hardware } from './samples.ts'

type Second = Partial<{
  hardware: Hardware
  disk: DiskMeasured
  ms: number | null
  on: Partial<ReachedHost>
  load: CheckJson['load']
}>

const large = hardware({ cpus: 16, memoryBytes: 63e9 })
const writes = (counts: Record<number, number>): DiskMeasured => ({ source: 'member', histograms: disk(counts) })

/** Three large hosts, of which node2 differs. */
function checked(second: Second): CheckJson {
  const of = cluster()
  const nodes = of.nodes.map((node) => ({
    node,
    hardware: large,
    disk: writes({ 1: 500 }),
    ms: 1,
    ...(node.name === 'node2' && second),
  }))
  return verdictOf({
    cluster: of,
    observed: reading({ node2: host(of, 'node2', second.on) }).observed,
    hosts: nodes.map((each) => ({ ...each, roundTripsMs: { node1: each.ms } })),
    disks: new Map(nodes.map((each) => [each.node.name, each.disk])),
    load: second.load ?? null,
  })
}

test.each<[RegExp, boolean, Second]>([
  [/^These hosts suit etcd for a cluster of class xlarge \([^;]*\.$/, true, {}],
  [/class medium .*; class large needs 8 CPUs and 32 GiB of memory/, true, { hardware: hardware() }],
  [/class medium .*; class large needs 500 sequential IOPS/, true, { disk: writes({ 4: 500 }) }],
  [/only for tests; class small needs 2 CPUs/, true, { hardware: hardware({ cpus: 1 }) }],
  [/^Not every disk was measured. If their disks are fast enough/, true, { disk: { why: 'idle', next: [] } }],
  [/a slow disk on node2\.$/, false, { disk: writes({ 30: 100 }) }],
  [/a slow disk on node2\.$/, false, { disk: writes({}) }],
  [/file system on node2/, false, { on: { space: new Map([['/d', { freeKiB: 1e9, fileSystem: 'tmpfs' }]]) } }],
  [/unreachable peers on node2/, false, { ms: null }],
  [/election timeout that is too short/, false, { ms: 130 }],
  [/failed performance check/, false, { load: { size: 's', passed: false, lines: [] } }],
])('verdict %s', (verdict, suits, second) => {
  expect(checked(second)).toMatchObject({ verdict: expect.stringMatching(verdict), suits })
})

test.each<[string, Second]>([
  ['its clock is at least 5.0 s ahead', { on: { clock: { hostMs: 5000, earliestMs: 0, latestMs: 0 } } }],
  ['1.0 GiB are free', { hardware: hardware({}, { freeBytes: 2 ** 30 }) }],
  ['fewer than five', { disk: writes({ 1: 98, 30: 2 }) }],
])('warning: %s', (warning, second) => {
  const text = checkText(checked(second), { colors: noColors, columns: 200 })
  expect(text).toMatch(/^✔ /)
  expect(text).toContain(`! node2: ${warning}`)
})

test.each([
  [0, 100],
  [100, 100],
  [130, 150],
  [9000, 5000],
])('a round trip of %i ms needs a heartbeat of %i ms', (ms, heartbeatMs) => {
  expect(timingFor(ms)).toEqual({ heartbeatMs, electionMs: 10 * heartbeatMs })
})

test('a lost packet does not count, and a silent peer prevents a recommendation', () => {
  const output = 'a 0.020 s\nab 0.5 ms\na 1.020 s\na 0.021 s\n'
  expect(['a', 'ab', 'c'].map((peer) => medianMs(output, peer))).toEqual([21, 0.5, null])
  expect(checked({ ms: null }).recommended).toBeNull()
})

test('the timing is added, and replaces values of single nodes', () => {
  const source = "export default { nodes: { a: { settings: { 'election-timeout': 900 } }, b: {} } }"
  expect(withTiming(source, ['a', 'b'], timingFor(130))).toEqual({
    kind: 'edited',
    text: "export default { nodes: { a: { settings: { 'election-timeout': '1500ms' } }, b: {} }, settings: { 'heartbeat-interval': '150ms', 'election-timeout': '1500ms' } }",
  })
})
