import { readFileSync } from 'node:fs'

import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest'

import type { Inventory } from '#inventory/define.ts'
import { explicitProtections } from '../../explicit-protections.ts'
import { hostOutput, type NodeName } from '../../lab/lab.ts'
import { startReleaseServer, type ReleaseServer } from '../../lab/releases/server.ts'
import { labRelease, newestRelease, secondNewestRelease } from '../../lab/releases/versions.ts'
import { leadership } from '../support/cluster.ts'
import { newCluster } from '../support/new-cluster.ts'
import { changeRelease, readStatusOn, readVersionOn } from '../support/releases.ts'
import { eventsOf, eventText, expectDone, notesOf, problemText, stoppedMembers } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { cases, isReleaseRun } from '../support/tier.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const long = { timeout: 900_000 }
const load = { writers: 2, rate: 0.1 }
let server: ReleaseServer
let site: Site

beforeAll(async () => {
  server = await startReleaseServer()
})
afterEach(() => site.remove())
afterAll(() => server.close())

async function begunWith(version: string, nodes = hosts, more: Pick<Inventory, 'backup'> = {}): Promise<void> {
  site = await newCluster(nodes, {
    version,
    settings: explicitProtections(version),
    binaries: { mirror: server.mirror },
    ...more,
  })
}

async function refusalOf(...args: string[]): Promise<string> {
  const before = readFileSync(site.file, 'utf8')
  const run = await site.run(['upgrade', ...args, '--yes'])
  expect(readFileSync(site.file, 'utf8')).toBe(before)
  return `exit ${run.code}: ${problemText(run)}`
}

function environmentOn(host: NodeName): Promise<string> {
  return hostOutput(host, 'cat /etc/etcd/etcd.env')
}

if (!isReleaseRun)
  test('a serving cluster goes from 3.7 to 3.6 and at once to 3.5', long, async () => {
    await begunWith(labRelease['3.7'])
    expect(await refusalOf('3.5.30')).toMatch(/^exit 3: [^]*first downgrade to a release of 3\.6/)
    site.edit({ settings: { 'feature-gates': { PriorityRequest: true } } })
    expect(await refusalOf(labRelease['3.6'])).toMatch(/^exit 2: [^]*has no feature gate PriorityRequest/)
    site.edit({ settings: explicitProtections(labRelease['3.7']), version: labRelease['3.6'] })
    expect(await refusalOf()).toMatch(/^exit 3: [^]*if the inventory is outdated/)
    site.edit({ version: labRelease['3.7'] })
    for (const release of [labRelease['3.6'], '3.5.30']) {
      const { leader } = await leadership('node1')
      const run = await changeRelease(site, release, load)
      expect(notesOf(run)).toContain('snapshot saved')
      expect(stoppedMembers(run).slice(2)).toEqual([leader])
      expect(JSON.stringify(eventsOf(run, 'warning')).includes('GHSA-6vch-q96h-7gc3')).toBe(release === '3.5.30')
    }
    expect(await environmentOn('node2')).toMatch(/EXPERIMENTAL_COMPACT_HASH_CHECK_ENABLED=.?true/)
    for (const command of ['status', 'plan', 'up'])
      expect(await site.run(command)).toMatchObject({ code: 0, stdout: expect.stringContaining('fixed in 3.5.33') })
  })

test('the newest backup can be restored right after a downgrade', long, async () => {
  await begunWith(newestRelease, ['node1'], { backup: { every: '6h' } })
  await hostOutput('node1', 'etcdctl put kept yes')
  await expectDone(site.run(['backup', 'now']))
  await expectDone(site.run(['upgrade', secondNewestRelease, '--yes', '--allow-downtime']))
  await expectDone(site.run(['snapshot', 'restore', '--replace', '--latest', '--yes']))
  expect(await hostOutput('node1', 'etcdctl get kept --print-value-only')).toBe('yes\n')
})

const cancelled = cases([{ from: labRelease['3.6'], to: '3.5.30' }], [{ from: newestRelease, to: secondNewestRelease }])

for (const { from, to } of cancelled)
  test(`a downgrade from ${from} that fails at the last member is cancelled`, long, async () => {
    await begunWith(from)
    const leader = (await leadership('node1')).leader as NodeName
    const condition = `ExecStartPre=/bin/sh -c '/opt/etcd/bin/etcd --version | grep -qF ${from}'`
    const folder = '/etc/systemd/system/etcd.service.d'
    await hostOutput(
      leader,
      `mkdir -p ${folder} && printf '%s\\n' '[Service]' "${condition}" >${folder}/only.conf && systemctl daemon-reload`,
    )
    const failed = await site.run(['upgrade', to, '--yes'], { timeoutMs: 300_000 })
    expect(failed.code, eventText(failed)).toBe(1)
    expect(problemText(failed)).toContain(`to roll back all members: etcd-deploy upgrade ${from}`)
    for (const host of hosts) expect(await readVersionOn(host), host).toBe(host === leader ? from : to)
    expect(await refusalOf('--abort')).toMatch(/^exit 3: [^]*or roll back/)

    await changeRelease(site, from, load)
    for (const host of hosts) {
      expect(await readStatusOn(host)).toContain('"downgradeInfo":{}')
      const stored = `"storageVersion":"${from.slice(0, 3)}.0"`
      await vi.waitFor(async () => expect(await readStatusOn(host)).toContain(stored), {
        timeout: 30_000,
        interval: 500,
      })
      expect(await environmentOn(host)).toMatch(/FEATURE_GATES=.*InitialCorruptCheck=true/)
    }
  })

if (!isReleaseRun)
  test('3.4 is left only without auth, and the refusal to return names a snapshot that restores it', long, async () => {
    await begunWith(labRelease['3.4'], ['node1'])
    await hostOutput('node1', 'etcdctl put written before')
    await hostOutput(
      'node1',
      'etcdctl user add root:secret && etcdctl user grant-role root root && etcdctl auth enable',
    )
    expect(await refusalOf('3.5.16', '--allow-downtime')).toMatch(/^exit 3: [^]*etcdctl auth disable/)
    await hostOutput('node1', 'etcdctl auth disable')
    const upgraded = await site.run(['upgrade', '3.5.16', '--yes', '--allow-downtime'])
    expect(upgraded.code, eventText(upgraded)).toBe(0)
    const [, file = 'no snapshot'] = /snapshot saved: (\S+)/.exec(notesOf(upgraded)) ?? []
    await hostOutput('node1', 'etcdctl put written after')
    const refusal = await refusalOf(labRelease['3.4'])
    expect(refusal).toMatch(/^exit 3: /)
    expect(refusal).toContain(`etcd-deploy snapshot restore --replace ${file}`)
    site.edit({ version: labRelease['3.4'] })
    await expectDone(site.run(['snapshot restore', '--replace', file, '--yes']))
    expect(await readVersionOn('node1')).toBe(labRelease['3.4'])
    expect(await hostOutput('node1', 'etcdctl get written --print-value-only')).toBe('before\n')
  })
