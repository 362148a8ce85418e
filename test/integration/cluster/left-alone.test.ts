import { rmSync } from 'node:fs'

import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'

import type { ClusterStatus } from '#features/status/model.ts'
import { hostOutput, labHost, type NodeName } from '../../lab/lab.ts'
import { leadership } from '../support/cluster.ts'
import { damage, untilCorrupt, writeRightValue } from '../support/damage.ts'
import { putMegabytes } from '../support/fill-database.ts'
import { newCluster } from '../support/new-cluster.ts'
import { allProtections, runningProtections } from '../support/protections.ts'
import { expectDone, stoppedMembers } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'

// The tests follow one cluster with the smallest inventory.
const hosts: NodeName[] = ['node1', 'node2', 'node3']
let site: Site

beforeAll(async () => void (site = await newCluster(hosts)))
afterAll(() => site.remove())

async function status(of = site): Promise<ClusterStatus> {
  return JSON.parse((await of.run('status')).stdout) as ClusterStatus
}

test("the members run with etcd's protections, and nothing needs a person", async () => {
  for (const host of hosts) expect(await runningProtections(host), host).toEqual(allProtections)
  const healthy = await status()
  expect(healthy).toMatchObject({ exitCode: 0, quorum: { survives: 1 } })
  expect(healthy).not.toHaveProperty('turnedOff')
  await expectDone(site.run('maintain'))
})

test('a controller without pki/ cannot check the drift, so its status is not 0', async () => {
  const clone = await newSite({ nodes: hosts, from: site })
  onTestFinished(() => clone.remove())
  rmSync(clone.pki, { recursive: true })
  expect(await status(clone)).toMatchObject({ exitCode: 4, warnings: [{ code: 'pki-missing', severity: 'attention' }] })
})

test('a link counts as down right after it was cut', async () => {
  const { leader } = await leadership('node1')
  const [left, right] = hosts.filter((host) => host !== leader) as [NodeName, NodeName]
  const { address } = labHost(right)
  await hostOutput(left, `iptables -A INPUT -s ${address} -j DROP; iptables -A OUTPUT -d ${address} -j DROP`)
  const cut = await status()
  await hostOutput(left, 'iptables -F')
  expect(cut).toMatchObject({ exitCode: 1, quorum: { healthy: 3, survives: 0, critical: [leader] } })
  await expect.poll(async () => (await status()).exitCode, { timeout: 60_000 }).toBe(0)
})

test('after a restore, the next start has all protections, and no restart is due', async () => {
  await writeRightValue()
  const file = `${site.folder}/etcd.db`
  await expectDone(site.run(['snapshot save', file]))
  await expectDone(site.run(['snapshot restore', '--replace', '--yes', '--no-snapshot', file]))
  await expectDone(site.run(['plan', '--detailed-exitcode']))
  for (const host of hosts)
    expect(await hostOutput(host, 'cat /etc/etcd/etcd.env')).toContain('InitialCorruptCheck=true')
})

test('the next compaction finds a damaged member', { timeout: 300_000 }, async () => {
  await damage('node3')
  await hostOutput(
    'node1',
    `etcdctl put other 1; etcdctl compact --physical $(etcdctl get other -w fields | sed -n 's/"Revision" : //p')`,
  )
  await untilCorrupt()
  expect(await status()).toMatchObject({ exitCode: 1, alarms: [{ kind: 'CORRUPT' }] })
  await expectDone(site.run('member replace node3'))
})

test('a protection that the inventory turns off stays visible, with exit code 0', async () => {
  site.edit({ settings: { 'auto-compaction-retention': 0, 'quota-backend-bytes': '32MiB' } })
  expect(stoppedMembers(await site.run('up'))).toHaveLength(3)
  expect(await status()).toMatchObject({ exitCode: 0, turnedOff: ['compaction'] })
})

test('status and maintain both exit with 4 for a database near its quota', async () => {
  // Values of 1 MB make the file grow in steps of 3 MB, and one of these can pass the quota. So the last values are small.
  await putMegabytes(18, 'large')
  await hostOutput(
    'node1',
    `until [ "$(etcdctl endpoint status -w fields | sed -n 's/"DBSizeInUse" : //p' | head -n 1)" -gt ${27 * 2 ** 20} ]; do
       head -c 250000 /dev/zero | tr '\\0' x | etcdctl --command-timeout=30s put small || exit
     done`,
  )
  await expect.poll(async () => (await status()).exitCode, { timeout: 30_000 }).toBe(4)
  expect(JSON.stringify((await status()).warnings)).toContain('80 %')
  expect((await site.run('maintain')).code).toBe(4)
})
