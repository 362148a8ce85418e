import { join } from 'node:path'

import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import type { ClusterStatus } from '#features/status/model.ts'
import { worded } from '../../facts.ts'
import { hostOutput, type NodeName } from '../../lab/lab.ts'
import { labRelease, newestRelease, usualRelease } from '../../lab/releases/versions.ts'
import { putMegabytes } from '../support/fill-database.ts'
import { openGateway } from '../support/gateway.ts'
import { newCluster } from '../support/new-cluster.ts'
import { eventText, eventsOf, expectDone, expectProblem, problemText, stoppedMembers } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { cases } from '../support/tier.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const versions = cases([usualRelease], [labRelease['3.3'], labRelease['3.4'], '3.5.16', newestRelease])

/** Uses the member's JSON gateway, because etcdctl cannot activate an alarm. */
async function raise(site: Site, alarm: { memberID: string; alarm: 'CORRUPT' | 'NOSPACE' }): Promise<void> {
  const post = await openGateway(site)
  expect(await post('maintenance/alarm', { action: 'ACTIVATE', ...alarm })).toBe(200)
}

async function statusOf(site: Site): Promise<ClusterStatus> {
  return JSON.parse((await site.run('status')).stdout) as ClusterStatus
}

describe.each(versions)('etcd %s', { timeout: 240_000 }, (version) => {
  let site: Site

  beforeAll(async () => void (site = await newCluster(hosts, { version })))
  afterAll(() => site.remove())

  test('while CORRUPT is active, no healthy member is restarted, and the repair works', async () => {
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
  })

  test('a quota that is smaller than the database is refused before the first change', async () => {
    await putMegabytes(14, 'key$i')
    const file = join(site.folder, 'backup.db')
    await expectDone(site.run(['snapshot save', file]))
    site.edit({ settings: { 'quota-backend-bytes': '12MiB' } })
    for (const command of [['plan'], ['up'], ['snapshot restore', file]]) {
      const run = await site.run(command)
      expect(run.code, eventText(run)).toBe(3)
      expect(stoppedMembers(run)).toEqual([])
      expectProblem(run, { code: 'quota-too-small', ...worded(/ \d\d MiB.* 12 MiB in the inventory/) })
    }
    expect(await hostOutput('node1', 'etcdctl put still works')).toBe('OK\n')
  })
})
