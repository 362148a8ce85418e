import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import type { ClusterStatus } from '../../../src/features/status/model.ts'
import { hostOutput, labReset, type NodeName } from '../../lab/lab.ts'
import { prepareReleases } from '../../lab/releases/prepare.ts'
import { gatewayOf } from '../support/gateway.ts'
import { newCluster } from '../support/new-cluster.ts'
import type { Site } from '../support/site.ts'
import { eventsOf, expectDone, stoppedMembers, eventText, problemText } from '../support/run-events.ts'
import { cases } from '../support/tier.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const { ready } = await prepareReleases()
const versions = ready.map(({ version }) => version)
const tried = cases(
  ['3.6.16'],
  versions.filter((version) => version !== '3.6.16'),
)

afterAll(async () => {
  await labReset(hosts)
})

test('a quota that is smaller than the database is refused before the first change', { timeout: 180_000 }, async () => {
  const site = await newCluster(hosts, { settings: { 'quota-backend-bytes': '1GiB' } })
  const fill = 'head -c 1000000 /dev/zero | tr "\\0" x >/tmp/v; for i in $(seq 40); do etcdctl put k$i </tmp/v; done'
  await hostOutput('node1', fill)
  const file = join(site.folder, 'backup.db')
  await expectDone(site.run(['snapshot save', file]))
  site.edit({ settings: { 'quota-backend-bytes': '20MiB' } })
  for (const command of [['plan'], ['up'], ['snapshot restore', file]]) {
    const run = await site.run(command)
    expect(run.code, eventText(run)).toBe(3)
    expect(stoppedMembers(run)).toEqual([])
    expect(problemText(run), command[0]).toMatch(/has \d\d MiB, more than the quota of 20 MiB in the inventory/)
  }
  expect(await hostOutput('node1', 'etcdctl put still works')).toBe('OK\n')
  site.remove()
})

/** Uses the member's JSON gateway, because etcdctl cannot activate an alarm. */
async function raise(site: Site, alarm: { memberID: string; alarm: 'CORRUPT' | 'NOSPACE' }): Promise<void> {
  const post = await gatewayOf(site)
  expect(await post('maintenance/alarm', { action: 'ACTIVATE', ...alarm })).toBe(200)
}

async function statusOf(site: Site): Promise<ClusterStatus> {
  return JSON.parse((await site.run('status')).stdout) as ClusterStatus
}

test.each(tried)(
  '%s: while CORRUPT is active, no healthy member is restarted, and the repair works',
  { timeout: 360_000 },
  async (version) => {
    const site = await newCluster(hosts, { version })
    await raise(site, { memberID: '0', alarm: 'CORRUPT' })
    expect(await statusOf(site)).toMatchObject({ exitCode: 1, alarms: [{ kind: 'CORRUPT', memberId: null }] })
    site.edit({ settings: { 'snapshot-count': 20_000 } })
    for (const command of ['restart', 'up', 'stop --on node2', 'stop', 'space --reclaim']) {
      const run = await site.run([command, '--yes'])
      expect(run.code, eventText(run)).toBe(3)
      expect(problemText(run), command).toContain('CORRUPT')
      expect(stoppedMembers(run), command).toEqual([])
    }
    site.edit({ settings: {} })
    const up = await site.run('up')
    expect(up.code, eventText(up)).toBe(0)
    expect(eventsOf(up, 'warning').map(({ message }) => message)).toContainEqual(
      expect.stringMatching(/^alarm CORRUPT/),
    )
    await expectDone(site.run('member replace node3 --yes'))
    // A removed member may leave an alarm behind.
    await raise(site, { memberID: '4660', alarm: 'NOSPACE' })
    expect(await statusOf(site)).toMatchObject({
      exitCode: 1,
      alarms: [{ kind: 'NOSPACE', memberId: '1234', member: null }],
    })
    await hostOutput('node1', 'etcdctl alarm disarm')
    expect(await statusOf(site)).toMatchObject({ exitCode: 0, alarms: [] })
    await expectDone(site.run('restart --on node2'))
    site.remove()
  },
)
