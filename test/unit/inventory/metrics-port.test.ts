import { expect, test } from 'vitest'

import { withMetricsPort } from '#inventory/network/listeners.ts'
import { freeMetricsPort, metricsPortProblems } from '#inventory/network/metrics-port.ts'
import { usualRelease } from '../../lab/releases/versions.ts'
import { cluster } from '../observe/samples.ts'

const local = { 'listen-metrics-urls': 'http://127.0.0.1:2381' }

test.each([
  [{ address: '10.0.0.1' }, 'http://10.0.0.1:2381'],
  [{ address: 'fd00::1' }, 'http://[fd00::1]:2381'],
  [{ address: 'a.example.com' }, 'http://0.0.0.0:2381'],
  [{ address: '192.0.2.1', client: { listen: '10.0.0.1' } }, 'http://10.0.0.1:2381'],
  [{ address: '10.0.0.1', client: { port: 12379 }, peer: { port: 12380 } }, 'http://10.0.0.1:12381'],
  [{ address: '10.0.0.1', peer: { port: 2381 } }, 'http://10.0.0.1:2382'],
  [{ address: '10.0.0.1', settings: local }, 'http://127.0.0.1:2381,http://10.0.0.1:2382'],
])('the node %j serves metrics at %s', (a, urls) => {
  const of = cluster({ nodes: { a } })
  const metricsPort = freeMetricsPort(of)
  expect(of.nodes.map((node) => withMetricsPort({ metricsPort }, node).settings['listen-metrics-urls'])).toEqual([urls])
})

test.each([2379, 2380, 2381])('metricsPort %i is refused, as the member uses it', (metricsPort) => {
  const nodes = { a: { address: '10.0.0.1' }, b: { address: '10.0.0.2' } }
  expect(metricsPortProblems({ version: usualRelease, nodes, settings: local, metricsPort })).toMatchObject([
    { path: ['metricsPort'] },
  ])
})
