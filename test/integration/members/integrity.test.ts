import { readFileSync } from 'node:fs'

import { afterEach, expect, test, vi } from 'vitest'

import { atLeast } from '#etcd/releases/versions.ts'
import type { ClusterStatus } from '#features/status/model.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import { hostOutput, type NodeName } from '../../lab/lab.ts'
import { oneRelease } from '../../lab/releases/prepare.ts'
import { labRelease, newestRelease, usualRelease } from '../../lab/releases/versions.ts'
import { loadClients, leadership } from '../support/cluster.ts'
import { damage, expectRepaired, rightValue, untilCorrupt, writeRightValue } from '../support/damage.ts'
import { newCluster } from '../support/new-cluster.ts'
import { eventText, expectDone, notesOf, problemText } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { cases, isReleaseRun } from '../support/tier.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const long = { timeout: 600_000 }
const patience = { timeout: 90_000, interval: 1000 }
let site: Site

afterEach(() => site.remove())

async function deepStatus(): Promise<ClusterStatus> {
  return JSON.parse((await site.run('status --deep')).stdout) as ClusterStatus
}

async function expectRefused(command: string, text: string): Promise<void> {
  const run = await site.run([command, '--yes'])
  expect(run.code, eventText(run)).toBe(3)
  expect(problemText(run)).toContain(text)
}

/** An idle cluster with automatic compaction gets here too. etcd then treats the hash of the present revision differently. */
async function compactAll(): Promise<void> {
  const [, revision] = /"revision":(\d+)/.exec(await hostOutput('node1', 'etcdctl get any -w json')) ?? []
  await hostOutput('node1', `etcdctl compact --physical ${revision}`)
}

for (const version of cases([usualRelease], [labRelease['3.4'], '3.5.30', newestRelease]))
  test(`${version}: a damaged member is named and replaced, and the alarm ends`, long, async () => {
    // The periodic check misses the damage after a compaction of all revisions, which the other check needs.
    const compacts = atLeast(version, '3.6')
    const settings = compacts
      ? ({ 'compact-hash-check-time': '2s' } as const)
      : ({ 'experimental-corrupt-check-time': '2s' } as const)
    site = await newCluster(hosts, { version, settings })
    await writeRightValue()
    await damage('node1')
    if (compacts) await compactAll()
    await untilCorrupt()
    const integrity = {
      verdict: 'differs',
      differing: ['node1'],
      next: [`etcd-deploy member replace node1 -i ${site.file}`],
    }
    expect(await deepStatus()).toMatchObject({ exitCode: 1, integrity })
    await expectRefused('member replace node2', 'etcd-deploy member replace node1')

    const { leader } = await leadership('node2')
    const run = await site.run('member replace node1', { timeoutMs: 300_000 })
    expect(run.code, eventText(run)).toBe(0)
    const hashing = run.events.flatMap((event) => ('id' in event && event.id.startsWith('hash ') ? [event.id] : []))
    const order = [...hosts.filter((host) => host !== leader), leader]
    expect(hashing.slice(0, 6), 'begin and end of each').toEqual(
      order.flatMap((host) => [`hash ${host}`, `hash ${host}`]),
    )
    const [, snapshot = ''] = /snapshot saved: (\S+)/.exec(notesOf(run)) ?? []
    expect(readFileSync(snapshot).includes(rightValue)).toBe(true)
    await expectRepaired(hosts)
    expect(await deepStatus()).toMatchObject({ alarms: [], operation: null, integrity: { verdict: 'equal' } })
  })

if (!isReleaseRun)
  test('without a majority, the user chooses the data', long, async () => {
    site = await newCluster(hosts, { version: '3.5.16' })
    await writeRightValue()
    await compactAll()
    await damage('node2')
    site.edit({ binaries: { file: (await oneRelease('3.5.30')).tarball } })
    await expectRefused('upgrade 3.5.30', 'the data of node2 differs')
    site.edit({ binaries: { file: (await oneRelease('3.5.16')).tarball } })
    await damage('node3')
    expect(await deepStatus()).toMatchObject({ exitCode: 1, integrity: { verdict: 'no-majority', differing: [] } })
    await expectRefused('member replace node2', 'no majority agrees')
    await expectDone(site.run('member remove node3 --yes'))
    await expectDone(site.run('member replace node2 --yes'))
    site.edit({})
    await expectDone(site.run('member add node3'))
    await expectRepaired(hosts)
  })

if (!isReleaseRun)
  test('by default, a damaged member does not start', long, async () => {
    site = await newCluster(hosts)
    const recorder = await startRecorder({ writers: 2, rate: 0.1, ...(await loadClients(site)) })
    const whileWriting = await deepStatus()
    await recorder.stop()
    expect(whileWriting.integrity).toMatchObject({ verdict: 'equal' })
    await writeRightValue()
    await damage('node3', { starts: false })
    await vi.waitFor(async () => {
      const { members, integrity } = await deepStatus()
      expect(members.find(({ name }) => name === 'node3')?.trouble).toContain('its data differs')
      expect(integrity).toMatchObject({ verdict: 'incomplete' })
    }, patience)
    await expectDone(site.run('member replace node3'))
    await expectRepaired(hosts)
  })
