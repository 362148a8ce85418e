import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import { cutPort, healPorts, hostOutput, labReset, type NodeName } from '../../lab/lab.ts'
import { patiently, prometheusPackages, watch } from '../monitoring/prometheus.ts'
import { whileWriting } from '../monitoring/writes.ts'
import { expectDone } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'
import { cannotThrottle, throttleDisk } from '../support/slow-disk.ts'
import { check, limited } from './check.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
let site: Site

beforeAll(async () => {
  await labReset(hosts)
  site = await newSite({ nodes: hosts, metricsPort: 2381, settings: { metrics: 'extensive' } })
})
afterAll(() => site.remove())

test('a throttled disk and a blocked port change the verdict', async ({ skip }) => {
  const free = (await throttleDisk('node2', 20)) ?? skip(cannotThrottle)
  await cutPort('node3', 2380, 'out')
  const result = await check(site).finally(free)
  await healPorts('node3')
  expect(result.verdict).toMatch(/^These hosts do not suit etcd: a slow disk on .*node2.*unreachable peers on node3/)
  expect(result.problems).toContainEqual(limited)
  expect(result.hosts[1]?.disk?.sequentialIops).toBeLessThan(50)
})

describe('a running cluster', { timeout: 300_000 }, () => {
  beforeAll(async () => {
    // This disk is fast on every machine.
    await hostOutput('node3', 'mkdir -p /var/lib/etcd && mount -t tmpfs -o size=1g fast /var/lib/etcd')
    await expectDone(site.run('up'))
  })

  test('check and status name a running member with a throttled disk', async ({ skip }) => {
    const free = (await throttleDisk('node2', 20)) ?? skip(cannotThrottle)
    await whileWriting(site, async () => {
      const result = await check(site)
      expect(result.hosts[1]?.disk?.source).toBe('member')
      expect(result.problems).toContainEqual(limited)
      await expect
        .poll(async () => JSON.parse((await site.run('status')).stdout).warnings, patiently)
        .toContainEqual(limited)
    }).finally(free)
  })

  test('the alerts name a member with a throttled disk, and not one with a fast disk', async ({ skip }) => {
    const packages = await prometheusPackages()
    if ('reason' in packages) skip(packages.reason)
    const { query, alerts, expectAlerts } = await watch(site)
    const ofFastDisk = async (): Promise<string[]> =>
      (await alerts('[10s]')).filter((name) => name.endsWith('Durations node3'))
    const free = (await throttleDisk('node1', 5)) ?? skip(cannotThrottle)
    const ofDisk = ['etcdHighFsyncDurations node1', 'etcdHighCommitDurations node1', 'etcdGRPCRequestsSlow node1']
    await whileWriting(site, () => expectAlerts(ofDisk)).finally(free)
    await whileWriting(site, async () => {
      await expect
        .poll(
          () => query('increase(etcd_disk_backend_commit_duration_seconds_count{member="node3"}[10s]) > 10'),
          patiently,
        )
        .not.toEqual([])
      await expect.poll(ofFastDisk, patiently).toEqual([])
    })
  })
})
