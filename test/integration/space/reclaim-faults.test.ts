import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'

import type { ClusterStatus } from '#features/status/model.ts'
import type { Run } from '../../instruments/run-cli.ts'
import { hostOutput, onHost, type NodeName } from '../../lab/lab.ts'
import { labRelease, newestRelease } from '../../lab/releases/versions.ts'
import { expectHealthy, leadership } from '../support/cluster.ts'
import { cutSessions } from '../support/cut-sessions.ts'
import { putMegabytes } from '../support/fill-database.ts'
import { newCluster } from '../support/new-cluster.ts'
import { eventsOf, eventText, expectDone, problemText, stoppedMembers } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { cases, isReleaseRun } from '../support/tier.ts'
import { expectSmall, hosts, reclaim, settings, readSpace, timeout } from './reclaim.ts'

const compacting = { ...settings, 'auto-compaction-retention': '1h' } as const
let site: Site

const changesOf = (run: Run): string[] => eventsOf(run, 'change-begin').map(({ what }) => what)

if (!isReleaseRun)
  describe('space --reclaim', { timeout }, () => {
    const tool = '/opt/etcd/bin/etcdutl'

    /** Runs shell code before each defragmentation of a stopped member, for the rest of the test. */
    async function beforeDefrag(host: NodeName, code: string): Promise<void> {
      const wrapper = `#!/bin/sh\n${code}\nexec ${tool}.real "$@"\n`
      await hostOutput(host, `mv ${tool} ${tool}.real; cat >${tool}; chmod 755 ${tool}`, wrapper)
      onTestFinished(async () => void (await hostOutput(host, `mv ${tool}.real ${tool}`)))
    }

    const untilHeld = (host: NodeName) =>
      expect
        .poll(async () => (await onHost(host, 'test -e /tmp/held')).code, { timeout: 120_000, interval: 500 })
        .toBe(0)
    const hold = 'touch /tmp/held; while [ -e /tmp/held ]; do sleep 0.2; done'
    const firstFollower = async (): Promise<NodeName> =>
      (await leadership('node1')).leader === 'node1' ? 'node2' : 'node1'

    beforeAll(async () => {
      site = await newCluster(hosts, {
        settings: { ...settings, 'snapshot-count': 10, 'snapshot-catchup-entries': 20 },
      })
      await putMegabytes(14, 'history')
    }, timeout)
    afterAll(() => site.remove())

    test('stops no member while another one is down', async () => {
      await hostOutput('node3', 'systemctl stop etcd')
      expect(problemText(await reclaim(site, 3, '--yes'))).toContain('would lose quorum')
      await hostOutput('node3', 'systemctl start etcd')
    })

    test('starts the member again if its defragmentation fails', async () => {
      const host = await firstFollower()
      await beforeDefrag(host, 'echo no space left on device >&2; exit 1')
      const run = await reclaim(site, 1, '--yes')
      expect(stoppedMembers(run)).toEqual([host])
      expect(problemText(run)).toContain('no space left on device')
      await expectHealthy('node1')
    })

    test('defragments a serving member if the leader has sent its own file to the stopped one', async () => {
      const host = await firstFollower()
      await beforeDefrag(host, hold)
      const running = reclaim(site, 0, '--yes')
      await untilHeld(host)
      await hostOutput('node3', 'for i in $(seq 40); do etcdctl put missed $i; done')
      await hostOutput(host, 'rm /tmp/held')
      expect(changesOf(await running).slice(3)).toEqual([
        'stop and defragment the member',
        ...hosts.map(() => 'defragment the serving member'),
      ])
      await expectSmall(site)
    })

    test('waits for a backup, and for a defragmentation that has outlived its connection', async () => {
      await putMegabytes(14, 'history')
      const host = await firstFollower()
      await beforeDefrag(host, hold)
      const first = reclaim(site, 1, '--yes')
      await untilHeld(host)
      await cutSessions(host)
      await first
      expect(await hostOutput(host, 'systemctl start --no-block etcd; sleep 1; pgrep -cx etcd || :')).toBe('0\n')
      const slow = '/run/systemd/system/etcd-backup.service.d'
      await hostOutput(
        'node3',
        `mkdir ${slow}; printf '[Service]\\nExecStartPre=/bin/sleep 300\\n' >${slow}/slow.conf
        systemctl daemon-reload; systemctl start --no-block etcd-backup`,
      )
      const second = await site.run('space --reclaim --yes', {
        killAt: 2,
        whileStopped: async () => {
          await hostOutput(host, 'rm /tmp/held')
          await hostOutput(
            'node3',
            `systemctl stop etcd-backup; systemctl reset-failed; rm -r ${slow}; systemctl daemon-reload`,
          )
        },
      })
      expect(second.code, eventText(second)).toBe(0)
      expect(changesOf(second).slice(0, 2).toSorted()).toEqual([
        'wait for the running backup',
        'wait for the running defragmentation',
      ])
      expect(stoppedMembers(second)).not.toContain(host)
      await expectSmall(site)
    })

    test('repairs a full cluster, as status recommends, although etcd compacts by itself', async () => {
      site.edit({ settings: compacting })
      await expectDone(site.run('up'))
      await expectFullClusterRepaired()
    })
  })

test.for(cases([], [labRelease['3.3'], '3.5.16', newestRelease]))(
  '%s: a full cluster accepts writes after one command',
  { timeout },
  async (version) => {
    site = await newCluster(hosts, { version, settings: compacting })
    onTestFinished(() => site.remove())
    await expectFullClusterRepaired()
  },
)

async function expectFullClusterRepaired(): Promise<void> {
  await putMegabytes(50, 'history')
  expect((await onHost('node1', 'etcdctl put is rejected')).stderr).toContain('database space exceeded')
  const members = hosts.map(() => ({ inUseBytes: expect.any(Number) }))
  expect(await readSpace(site)).toMatchObject({ outOfSpace: true, compactedBy: 'etcd', members })
  const status = JSON.parse((await site.run('status')).stdout) as ClusterStatus
  const alarmed = status.members.filter(({ alarms }) => alarms?.some(({ kind }) => kind === 'NOSPACE'))
  expect(alarmed.map(({ health }) => health)).toContain('alarm')
  expect(status).toMatchObject({ exitCode: 1, quorum: { survives: 1 } })
  expect(alarmed[0]?.alarms?.[0]?.next.join()).toContain('etcd-deploy space --reclaim')
  const run = await reclaim(site, 0, '--yes')
  expect(changesOf(run).slice(3)).toEqual([
    ...hosts.map(() => 'stop and defragment the member'),
    'clear the alarm NOSPACE',
  ])
  await hostOutput('node1', 'etcdctl put works again')
  expect(await hostOutput('node2', 'etcdctl get history --print-value-only | wc -c')).toBe('1000001\n')
  await expectSmall(site)
  await expectDone(site.run('status'))
}
