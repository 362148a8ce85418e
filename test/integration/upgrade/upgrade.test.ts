import { readFileSync } from 'node:fs'

import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import { explicitProtections } from '../../explicit-protections.ts'
import { hostOutput, type NodeName } from '../../lab/lab.ts'
import { oneRelease } from '../../lab/releases/prepare.ts'
import { startReleaseServer, type ReleaseServer } from '../../lab/releases/server.ts'
import { labRelease } from '../../lab/releases/versions.ts'
import { leadership } from '../support/cluster.ts'
import { newCluster } from '../support/new-cluster.ts'
import { changeRelease, readVersionOn } from '../support/releases.ts'
import { expectDone, notesOf, problemText, stoppedMembers, summaryOf } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { cases, isReleaseRun } from '../support/tier.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
let server: ReleaseServer
let site: Site

beforeAll(async () => {
  await oneRelease(labRelease['3.5'])
  server = await startReleaseServer()
  site = await newCluster(hosts, {
    version: isReleaseRun ? labRelease['3.4'] : '3.5.16',
    binaries: { mirror: server.mirror },
  })
}, 600_000)

afterAll(async () => {
  site.remove()
  await server.close()
})

describe('a serving cluster goes from release to release', { timeout: 400_000 }, () => {
  test.each(cases([], ['3.5.16']))('the upgrade from 3.4 to %s works', (release) => expectUpgraded(release))

  test('a member that does not start is rolled back to its previous binaries, and the upgrade can be cancelled', async () => {
    site.edit({ version: '3.5.30', settings: { 'log-outputs': '/nonexistent/etcd.log' } })
    const failed = await site.run(['upgrade', '--yes'])
    expect(failed.code, failed.stdout).toBe(1)
    expect(problemText(failed)).toMatch(/rolled back to its previous files and is healthy again/)
    expect(problemText(failed)).toContain('to roll back all members: etcd-deploy upgrade 3.5.16')
    expect(stoppedMembers(failed)).toHaveLength(1)
    for (const host of hosts) expect(await readVersionOn(host), host).toBe('3.5.16')
    site.edit({ settings: {} })
    await expectDone(site.run(['upgrade', '3.5.16', '--yes']))
    site.inventory = { ...site.inventory, version: '3.5.16' }
    expect(summaryOf(await site.run('up')).changed).toEqual([])
    for (const host of hosts) expect(await hostOutput(host, 'ls -A /opt/etcd/bin'), host).not.toContain('next')
  })

  test('a member that is too old for the next minor version is refused, and the message names the version to use first', async () => {
    const run = await site.run(['upgrade', labRelease['3.6'], '--yes'])
    expect(run.code, run.stdout).toBe(3)
    expect(problemText(run)).toContain('first upgrade to 3.5.32 or newer: etcd-deploy upgrade 3.5.32')
  })

  test('within a minor version members are upgraded one at a time, the leader last, and only once', async () => {
    site.edit({ settings: explicitProtections(labRelease['3.5']) })
    await expectUpgraded(labRelease['3.5'])
    const again = await site.run(['upgrade', labRelease['3.5']])
    expect(again.code, again.stdout).toBe(0)
    expect(notesOf(again)).toContain(`every member runs etcd ${labRelease['3.5']}`)
  })

  test('upgrades from 3.5 to 3.6 and then at once to 3.7 work', async () => {
    await expectUpgraded(labRelease['3.6'])
    await expectUpgraded(labRelease['3.7'])
    expect(readFileSync(site.file, 'utf8')).toMatch(/feature-gates.*CompactHashCheck.*InitialCorruptCheck/)
  })
})

async function expectUpgraded(release: string): Promise<void> {
  const { leader } = await leadership('node1')
  // A member restarts twice if the upgrade must force a snapshot of its log, but not if it has saved one by itself meanwhile.
  const firstStops = [...new Set(stoppedMembers(await changeRelease(site, release, { writers: 2, rate: 0.1 })))]
  expect(firstStops[2]).toBe(leader)
}
