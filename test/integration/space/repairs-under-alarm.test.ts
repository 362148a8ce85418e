import { readFileSync } from 'node:fs'

import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import type { SpaceJson } from '#features/space/report.ts'
import type { Run } from '../../instruments/run-cli.ts'
import { hostOutput, labHost, onHost, type NodeName } from '../../lab/lab.ts'
import { labRelease, usualRelease } from '../../lab/releases/versions.ts'
import { putMegabytes } from '../support/fill-database.ts'
import { newCluster } from '../support/new-cluster.ts'
import { eventsOf, eventText, notesOf, problemText, summaryOf } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { cases } from '../support/tier.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const versions = cases([usualRelease], [labRelease['3.4']])
const timeout = 240_000
let site: Site

async function run(code: number, command: string): Promise<Run> {
  const result = await site.run(command, { timeoutMs: timeout })
  expect(result.code, eventText(result)).toBe(code)
  return result
}

async function fill(key: string): Promise<void> {
  await putMegabytes(50, key)
  expect(await hostOutput('node1', 'etcdctl alarm list')).toContain('NOSPACE')
}

/** Each member checks its quota when it applies a write, and then raises the alarm in the background. */
async function expectWrites(): Promise<void> {
  const writes = 'for i in $(seq 15); do etcdctl put small$i "$(seq 2000)" >/dev/null; done'
  expect(await hostOutput('node1', `set -e; ${writes}; sleep 1; etcdctl alarm list`)).toBe('')
}

async function members(): Promise<SpaceJson['members']> {
  return (JSON.parse((await run(0, 'space')).stdout) as SpaceJson).members
}

/** Runs `work` while the controller cannot log in on node3. */
async function withoutNode3(work: () => Promise<void>): Promise<void> {
  await hostOutput('node3', 'systemctl stop etcd ssh.service; systemctl stop ssh.socket || :')
  try {
    await work()
  } finally {
    await hostOutput('node3', 'systemctl start ssh.service')
  }
}

for (const version of versions)
  describe(`a full cluster of ${version} that lacks one of three members`, { timeout }, () => {
    beforeAll(async () => {
      site = await newCluster(hosts, { version, settings: { 'quota-backend-bytes': '32MiB' } })
      const leased = 'etcdctl put leased 1 --lease="$(etcdctl lease grant 3600 | cut -d" " -f2)"'
      await hostOutput('node1', `${leased}; etcdctl put deleted 1; etcdctl del deleted; etcdctl compaction 3`)
    }, timeout)
    afterAll(() => site.remove())

    test('is repaired with --allow-downtime, and the stopped member does not bring the alarm back', async () => {
      await fill('history')
      await run(0, 'stop --on node3 --yes')
      expect(problemText(await run(3, 'space --reclaim --yes'))).toContain('--allow-downtime')
      await hostOutput('node1', 'etcdctl get history --rev=6 --keys-only')
      const repair = await run(0, 'space --reclaim --yes --allow-downtime')
      expect(notesOf(repair)).toMatch(/node3: the database has (\d+ KiB|\d\.\d MiB), and the member stays stopped/)
      expect(
        (await onHost('node3', 'pgrep -x etcd || ls /run/systemd/system | grep etcd | grep -v timer.d')).stdout,
      ).toBe('')
      await expectWrites()
      // As after a boot.
      await hostOutput('node3', 'systemctl start etcd')
      await expectWrites()
      for (const { name, sizeBytes } of await members()) expect(sizeBytes, name).toBeLessThan(9e6)
    })

    test('start first shrinks a member whose host has missed both the writes and the repair', async () => {
      await withoutNode3(async () => {
        await fill('history')
        const repair = await run(0, 'space --reclaim --yes --allow-downtime')
        expect(JSON.stringify(eventsOf(repair, 'warning'))).toContain('it can raise the alarm NOSPACE')
        await expectWrites()
      })
      await run(0, 'start')
      await expectWrites()
      for (const { name, sizeBytes } of await members()) expect(sizeBytes, name).toBeLessThan(9e6)
    })

    test('gets a larger quota if few writes would fill it again, and the missing member starts only with that', async () => {
      await withoutNode3(async () => {
        await fill('live$i')
        await run(0, 'space --reclaim --yes --allow-downtime')
        expect(readFileSync(site.file, 'utf8')).toContain('64MiB')
        await expectWrites()
        await putMegabytes(10, 'more$i')
      })
      expect(problemText(await run(3, 'start'))).toContain('etcd-deploy up')
      expect(summaryOf(await run(0, 'up')).changed).toEqual(['node3'])
      await expectWrites()
      await run(0, 'status --deep')
    })

    test('is repaired after its learner is promoted, whose file would bring the alarm back', async () => {
      await hostOutput('node1', 'etcdctl del --prefix live; etcdctl del --prefix more')
      await fill('history')
      await hostOutput('node3', 'systemctl stop etcd; rm -r /var/lib/etcd/member /var/lib/etcd-deploy/etcd/ready/*')
      await hostOutput('node1', 'etcdctl member remove "$(etcdctl member list | grep node3 | cut -d, -f1)"')
      // The default endpoints include the learner, which rejects most requests.
      const own = 'etcdctl --endpoints=https://127.0.0.1:2379'
      const add = `${own} member add node3 --learner --peer-urls https://${labHost('node3').address}:2380`
      await expect.poll(async () => (await onHost('node1', add)).code, { timeout: 30_000 }).toBe(0)
      await hostOutput('node3', 'systemctl start etcd')
      const refused = await run(3, 'space --reclaim --yes --allow-downtime')
      expect(problemText(refused)).toContain('etcd-deploy member add node3')
      await run(0, 'member add node3 --yes')
      await run(0, 'space --reclaim --yes')
      await expectWrites()
      for (const { name, sizeBytes } of await members()) expect(sizeBytes, name).toBeLessThan(9e6)
    })
  })
