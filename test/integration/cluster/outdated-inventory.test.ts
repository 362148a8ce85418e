import { afterAll, beforeAll, expect, test } from 'vitest'

import { hostOutput, labHost, labReset, type NodeName } from '../../lab/lab.ts'
import { expectHealthy } from '../support/cluster.ts'
import { footprints } from '../support/footprint.ts'
import { newCluster } from '../support/new-cluster.ts'
import type { Site } from '../support/site.ts'
import { expectDone, eventText, problemText } from '../support/run-events.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
let site: Site

beforeAll(async () => {
  site = await newCluster(hosts)
  const { node1, node2 } = site.inventory.nodes
  if (node1 !== undefined && node2 !== undefined) site.edit({ nodes: { node1, node2 } })
})

afterAll(async () => {
  site.remove()
  await labReset(hosts)
})

const entry = `node3: { address: '${labHost('node3').address}' }`

test.each([
  ['stop', /2 voters|3 voters, quorum 2/, '--allow-downtime'],
  ['down', /node3 .* would keep running without quorum/, '--without node3'],
])('%s --yes is refused if the inventory lacks a member', { timeout: 60_000 }, async (name, fate, flag) => {
  const before = await footprints(hosts)
  const run = await site.run([name, '--yes'])
  expect(run.code, eventText(run)).toBe(3)
  expect(problemText(run)).toMatch(fate)
  expect(problemText(run)).toContain(entry)
  expect(problemText(run)).toContain(flag)
  expect(await footprints(hosts)).toEqual(before)
  await expectHealthy('node1')
})

test('down --without ends the cluster and leaves that host alone', { timeout: 90_000 }, async () => {
  await expectDone(site.run(['down', '--yes', '--without', 'node3']))
  const states = await Promise.all(hosts.map((host) => hostOutput(host, 'systemctl is-active etcd || :')))
  expect(states.map((state) => state.trim())).toEqual(['inactive', 'inactive', 'active'])
})
