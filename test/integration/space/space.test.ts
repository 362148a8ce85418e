import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import type { SpaceJson } from '../../../src/features/space/report.ts'
import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import type { Run } from '../../instruments/run-cli.ts'
import { hostOutput, labReset, onHost, type NodeName } from '../../lab/lab.ts'
import { prepareReleases } from '../../lab/releases/prepare.ts'
import { clientsOf, expectHealthy, leadership } from '../support/cluster.ts'
import { putMegabytes } from '../support/fill-database.ts'
import { newCluster } from '../support/new-cluster.ts'
import { eventsOf, eventText, expectDone, notesOf, problemText, stoppedMembers } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { cases } from '../support/tier.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const settings = { 'quota-backend-bytes': '32MiB' } as const
const versions = cases(
  ['3.6.16'],
  (await prepareReleases()).ready.map(({ version }) => version).filter((version) => version !== '3.6.16'),
)
const timeout = 360_000
let site: Site

async function removeCluster(): Promise<void> {
  site.remove()
  await labReset(hosts)
}

async function spaceNow(...flags: string[]): Promise<SpaceJson> {
  return JSON.parse((await site.run(['space', ...flags])).stdout) as SpaceJson
}

async function reclaim(code: number, ...flags: string[]): Promise<Run> {
  const run = await site.run(['space --reclaim', ...flags], { timeoutMs: timeout })
  expect(run.code, eventText(run)).toBe(code)
  return run
}

async function expectSmall(): Promise<void> {
  const { members, silent } = await spaceNow()
  expect(silent).toEqual([])
  for (const { name, sizeBytes } of members) expect(sizeBytes, name).toBeLessThan(9e6)
}

const changesOf = (run: Run): string[] => eventsOf(run, 'change-begin').map(({ what }) => what)

describe('a cluster whose history grows', { timeout }, () => {
  beforeAll(async () => {
    site = await newCluster(hosts, { settings, backup: { every: '6h' } })
    for (const host of hosts) await hostOutput(host, 'systemctl stop etcd-backup.timer')
    await expectDone(site.run('backup now --on node1'))
    await putMegabytes(16, '/registry/pods/one')
  }, timeout)
  afterAll(removeCluster)

  test('space shows the largest prefixes, and the growth between two backups', async () => {
    const prefixes = [{ prefix: '/registry/pods/', keys: 1, revisions: 16 }]
    expect(await spaceNow('--keys')).toMatchObject({ compactedBy: 'none', keys: { backup: null, prefixes } })
    await hostOutput('node1', 'sed -i "s/^time=.*/time=$(date -u -d -2days +%FT%H-%M-%SZ)/" /var/backups/etcd/*/*.info')
    await expectDone(site.run('backup now --on node1'))
    const { members, keys } = await spaceNow('--keys')
    expect(keys).toMatchObject({ backup: expect.stringMatching(/node1$/), prefixes })
    expect(members[0]?.growthBytesPerDay).toBeGreaterThan(7e6)
    expect(Date.parse(members[0]?.fullOn ?? '') - Date.now()).toBeLessThan(3 * 86_400_000)
    expect(readdirSync(join(site.folder, '.etcd-deploy/snapshots'))).toEqual(['.gitignore'])
  })

  test('status recommends compaction, unless kube-apiserver compacts', async () => {
    expect((await site.run('status')).stdout).toContain('auto-compaction-retention')
    await hostOutput('node1', 'etcdctl put compact_rev_key 0')
    expect((await site.run('status')).stdout).not.toContain('auto-compaction-retention')
    expect(notesOf(await reclaim(0))).toContain('kube-apiserver compacts')
    await hostOutput('node1', 'etcdctl del compact_rev_key')
  })

  test('the history is not deleted without a yes', async () => {
    expect(problemText(await reclaim(3))).toContain('watchers')
    await hostOutput('node1', 'etcdctl get any --rev=2')
  })

  test('no write fails while space is reclaimed, the leader is last, and a second run stops no member', async () => {
    const { leader } = await leadership('node1')
    const recorder = await startRecorder({ ...(await clientsOf(site)), writers: 3, rate: 0.25 })
    onTestFinished(() => recorder.abandon())
    const stopped = stoppedMembers(await reclaim(0, '--yes'))
    expectUnharmed(await recorder.stop())
    expect([stopped.toSorted(), stopped.at(-1)]).toEqual([hosts, leader])
    await expectSmall()
    expect(stoppedMembers(await reclaim(0, '--yes'))).toEqual([])
  })

  test('the quota is doubled if the present keys fill it', async () => {
    await putMegabytes(50, 'live$i')
    // The pages that these writes have freed may make room for some more keys.
    for (let round = 0; round < 4 && readFileSync(site.file, 'utf8').includes('32MiB'); round++) {
      await putMegabytes(50, `more${round}-$i`)
      await reclaim(0, '--yes')
    }
    expect(await spaceNow()).toMatchObject({ outOfSpace: false, members: hosts.map(() => ({ quotaBytes: 2 ** 26 })) })
    await hostOutput('node1', 'etcdctl put works again')
  })
})

describe('space --reclaim', { timeout }, () => {
  const tool = '/opt/etcd/bin/etcdutl'

  /** Runs shell code before each defragmentation of a stopped member, for the rest of the test. */
  async function beforeDefrag(host: NodeName, code: string): Promise<void> {
    const wrapper = `#!/bin/sh\n${code}\nexec ${tool}.real "$@"\n`
    await hostOutput(host, `mv ${tool} ${tool}.real; cat >${tool}; chmod 755 ${tool}`, wrapper)
    onTestFinished(async () => void (await hostOutput(host, `mv ${tool}.real ${tool}`)))
  }

  const untilHeld = (host: NodeName) =>
    expect.poll(async () => (await onHost(host, 'test -e /tmp/held')).code, { timeout: 120_000, interval: 500 }).toBe(0)
  const hold = 'touch /tmp/held; while [ -e /tmp/held ]; do sleep 0.2; done'
  const firstFollower = async (): Promise<NodeName> =>
    (await leadership('node1')).leader === 'node1' ? 'node2' : 'node1'

  beforeAll(async () => {
    site = await newCluster(hosts, { settings: { ...settings, 'snapshot-count': 10, 'snapshot-catchup-entries': 20 } })
    await putMegabytes(14, 'history')
  }, timeout)
  afterAll(removeCluster)

  test('stops no member while another one is down', async () => {
    await expectDone(site.run('stop --on node3 --yes'))
    expect(problemText(await reclaim(3, '--yes'))).toContain('would lose quorum')
    await expectDone(site.run('start'))
  })

  test('starts the member again if its defragmentation fails', async () => {
    const host = await firstFollower()
    await beforeDefrag(host, 'echo no space left on device >&2; exit 1')
    const run = await reclaim(1, '--yes')
    expect(stoppedMembers(run)).toEqual([host])
    expect(problemText(run)).toContain('no space left on device')
    await expectHealthy('node1')
  })

  test('defragments a serving member if the leader has sent its own file to the stopped one', async () => {
    const host = await firstFollower()
    await beforeDefrag(host, hold)
    const running = reclaim(0, '--yes')
    await untilHeld(host)
    await hostOutput('node3', 'for i in $(seq 40); do etcdctl put missed $i; done')
    await hostOutput(host, 'rm /tmp/held')
    expect(changesOf(await running).slice(3)).toEqual([
      'stop and defragment the member',
      ...hosts.map(() => 'defragment the serving member'),
    ])
    await expectSmall()
  })

  test('waits for a backup, and for a defragmentation that has outlived its connection', async () => {
    await putMegabytes(14, 'history')
    const host = await firstFollower()
    await beforeDefrag(host, hold)
    const first = reclaim(1, '--yes')
    await untilHeld(host)
    await hostOutput(host, "pkill -KILL -f '^sshd(-session)?: deploy'")
    await first
    expect(await hostOutput(host, 'systemctl start --no-block etcd; sleep 1; pgrep -cx etcd || :')).toBe('0\n')
    await hostOutput('node3', 'systemd-run --no-block --unit=etcd-backup --service-type=oneshot sleep 300')
    const second = await site.run('space --reclaim --yes', {
      killAt: 2,
      whileStopped: async () => {
        await hostOutput(host, 'rm /tmp/held')
        await hostOutput('node3', 'systemctl stop etcd-backup')
      },
    })
    expect(second.code, eventText(second)).toBe(0)
    expect(changesOf(second).slice(0, 2).toSorted()).toEqual([
      'wait for the running backup',
      'wait for the running defragmentation',
    ])
    expect(stoppedMembers(second)).not.toContain(host)
    await expectSmall()
  })
})

for (const version of versions)
  test(`${version}: a full cluster accepts writes after one command`, { timeout }, async () => {
    site = await newCluster(hosts, { version, settings: { ...settings, 'auto-compaction-retention': '1h' } })
    onTestFinished(removeCluster)
    await putMegabytes(50, 'history')
    expect((await onHost('node1', 'etcdctl put is rejected')).stderr).toContain('database space exceeded')
    const members = hosts.map(() => ({ inUseBytes: expect.any(Number) }))
    expect(await spaceNow()).toMatchObject({ outOfSpace: true, compactedBy: 'etcd', members })
    const run = await reclaim(0, '--yes')
    expect(changesOf(run).slice(3)).toEqual([
      ...hosts.map(() => 'stop and defragment the member'),
      'clear the alarm NOSPACE',
    ])
    await hostOutput('node1', 'etcdctl put works again')
    expect(await hostOutput('node2', 'etcdctl get history --print-value-only | wc -c')).toBe('1000001\n')
    await expectSmall()
    await expectDone(site.run('status'))
  })
