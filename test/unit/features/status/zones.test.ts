import { expect, test } from 'vitest'

import type { ObservedHost } from '#observe/state.ts'
import { noColors } from '#ui/colors.ts'
import { away, cluster, reading, stopped } from '../../observe/samples.ts'
import { metricsText, statusOf, statusText } from './with-sections.ts'

function inZones(zones: string) {
  const nodes = zones.split('').map((zone, index) => [`node${index + 1}`, { address: `10.0.0.${index + 1}`, zone }])
  return cluster({ nodes: Object.fromEntries(nodes) })
}

function read(zones: string, hosts: Record<string, ObservedHost> = {}) {
  const status = statusOf(reading(hosts, { cluster: inZones(zones) }))
  return { status, text: statusText(status, { colors: noColors, columns: 200 }), metrics: metricsText([status]) }
}

test('without zones, nothing mentions them', () => {
  const status = statusOf(reading())
  const all = [JSON.stringify(status), statusText(status, { colors: noColors, columns: 200 }), metricsText([status])]
  expect(all.join()).not.toMatch(/zone/i)
})

test('three healthy zones survive the loss of any one', () => {
  const { status, text } = read('abc')
  expect(status).toMatchObject({ exitCode: 0, quorum: { survivesAnyZone: true } })
  expect(text).toContain('survives the loss of any one zone')
})

test('two zones are one line with the reason, and no alarm', () => {
  const { status, text, metrics } = read('aab')
  expect(status).toMatchObject({ exitCode: 0, quorum: { survivesAnyZone: false } })
  expect(text.match(/^.*zone.*/gm)).toEqual([expect.stringMatching(/loss of zone a .*three zones/)])
  expect(metrics).toMatch(/zone_placement_survives_loss\{.*etcd_zone="a"\} 0/)
})

test('a stopped member names the zones that are needed now', () => {
  const { status, text, metrics } = read('abc', { node3: stopped(inZones('abc'), 'node3') })
  expect(status.zones?.map(({ survivesLoss }) => survivesLoss)).toEqual([false, false, true])
  expect(text).toContain('does not survive the loss of zone a (1 left) or b (1 left)')
  expect(metrics).toMatch(/zone_survives_loss\{.*etcd_zone="a"\} 0/)
  expect(metrics).toMatch(/zone_placement_survives_loss\{.*etcd_zone="a"\} 1/)
})

test('a zone without a reachable host is one finding', () => {
  const { status, text, metrics } = read('abb', { node2: away, node3: away })
  expect(status.zones?.map(({ unreachable }) => unreachable)).toEqual([false, true])
  expect(text.match(/^✖ (?!prod).*/gm)).toEqual(['✖ zone b: none of its hosts can be reached'])
  expect(metrics).toMatch(/zone_unreachable\{.*etcd_zone="b"\} 1/)
  expect(read('abb', { node3: away }).text).toMatch(/^✖ node3: unreachable/m)
})
