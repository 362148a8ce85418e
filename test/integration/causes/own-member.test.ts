import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import { coded } from '../../facts.ts'
import { disksMissing, whileFrozen } from '../../lab/disks.ts'
import { hostOutput, onHost, type NodeName } from '../../lab/lab.ts'
import { makeLeader } from '../support/cluster.ts'
import { newCluster } from '../support/new-cluster.ts'
import { eventText, expectDone, expectProblem } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { follow, statusOf, untilStatusIsGreen } from './advice.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const lacksDisks = (await disksMissing()) !== undefined
const guesses = /another etcd|another program|adopt --convert|other ports/

describe('our own member is not taken for another etcd', () => {
  let site: Site

  beforeAll(async () => {
    site = await newCluster(hosts, { onDisks: !lacksDisks })
  })
  afterAll(() => site.remove())

  test('if somebody has started it by hand, as root', async () => {
    await hostOutput(
      'node1',
      `systemctl stop etcd
      (set -a; . /etc/etcd/etcd.env; exec setsid --fork /opt/etcd/bin/etcd) </dev/null >/dev/null 2>&1
      until etcdctl put by-hand 1 2>/dev/null; do sleep 0.5; done; etcdctl defrag`,
    )
    const status = await statusOf(site)
    expect(status, status.text).toMatchObject({
      exitCode: 4,
      drift: { refused: [{ ...coded('outside-unit', 'etcd.service'), host: 'node1' }] },
    })
    expect(status.text).not.toMatch(guesses)
    for (const command of ['up', 'restart', 'stop', 'down']) {
      const run = await site.run([command, '--yes'])
      expect(run.code, run.stdout).toBe(3)
      expectProblem(run, coded('outside-unit'))
      expect(run.stdout).not.toMatch(guesses)
    }
    await expectDone(follow(site, status.text, 'kill'))
    await expectDone(follow(site, status.text, 'up --on node1'))
    await untilStatusIsGreen(site)
  })

  test('if systemctl cannot reach systemd', async () => {
    await hostOutput('node2', 'rm /run/systemd/private /run/dbus/system_bus_socket')
    const status = await statusOf(site)
    expect(status.exitCode).toBe(1)
    expect(status.of('node2'), status.text).toMatchObject({
      health: 'healthy',
      trouble: expect.stringMatching(/systemd does not answer: Failed to connect/),
    })
    const up = await site.run('up')
    expectProblem(up, { ...coded('systemd-silent'), host: 'node2' })
    expect(status.text + up.stdout).not.toMatch(guesses)
    const repair = /as root: (.*)/.exec(status.of('node2')?.next.join('\n') ?? '')?.[1] ?? 'false'
    await hostOutput('node2', repair)
    await untilStatusIsGreen(site)
  })

  test('if systemctl hangs, or the log cannot be read', async () => {
    const replace = (program: string, script: string) =>
      hostOutput('node2', `install /dev/stdin /usr/local/bin/${program}`, `#!/bin/sh\n${script}\n`)
    await replace('systemctl', 'exec sleep 25')
    const hanging = await statusOf(site).finally(() => hostOutput('node2', 'rm /usr/local/bin/systemctl'))
    expect(hanging.of('node2')?.trouble, hanging.text).toContain('systemd does not answer')
    await replace('journalctl', 'echo "Failed to open journal: Bad message" >&2; exit 1')
    const unread = await statusOf(site).finally(() => hostOutput('node2', 'rm /usr/local/bin/journalctl'))
    expect(unread.warnings, unread.text).toMatchObject([{ code: 'host-unreadable', host: 'node2' }])
  })

  const blockWrites = async (): Promise<void> => void (await hostOutput('node1', 'etcdctl put frozen 1; sleep 1'))

  test.skipIf(lacksDisks)('if it waits for its disk', async () => {
    await makeLeader('node1')
    await whileFrozen('node3-data', async () => {
      await blockWrites()
      const status = await statusOf(site)
      expect(status.exitCode).toBe(1)
      expect(status.of('node3')?.trouble, status.text).toMatch(/^etcd waits for its disk/)
      expect(status.of('node3')?.next.join()).not.toContain('restart')
      // The advice thaws the file system of the data, which must be this test's own loop device.
      expect(await hostOutput('node3', 'findmnt -no SOURCE -T /var/lib/etcd')).toMatch(/^\/dev\/loop\d+\[\/files\]\n$/)
      await expectDone(follow(site, status.text, 'fsfreeze'))
      await untilStatusIsGreen(site)
    })
  })

  test.skipIf(lacksDisks)(
    'if it cannot be killed, and its host stays recorded after a removal',
    { timeout: 300_000 },
    async () => {
      await makeLeader('node1')
      const expectUnkillable = async (): Promise<void> => {
        const status = await statusOf(site)
        expect(status.of('node3')?.trouble, status.text).toMatch(/^etcd waits for its disk .* cannot be killed/)
        const up = await site.run('up')
        expectProblem(up, { ...coded('disk-hangs'), host: 'node3' })
        expect(status.text + up.stdout).not.toMatch(guesses)
      }
      const dropIn = '/run/systemd/system/etcd.service.d'
      await hostOutput(
        'node3',
        `mkdir ${dropIn}; printf '[Service]\\nTimeoutStopSec=1\\n' >${dropIn}/short.conf; systemctl daemon-reload`,
      )
      await whileFrozen('node3-data', async () => {
        await blockWrites()
        await hostOutput('node3', 'systemctl kill -s KILL etcd')
        await expectUnkillable()
        // systemd gives up on the old process, and starts new ones beside it.
        await onHost('node3', 'systemctl restart --no-block etcd; sleep 9')
        await expectUnkillable()
        const removal = await site.run(['member remove', 'node3', '--yes'])
        expect(removal.code, removal.stdout).toBe(1)
        expectProblem(removal, { code: 'host-not-cleaned', message: expect.stringContaining('waits for its disk') })
        expect(eventText(removal)).not.toMatch(/no longer recorded|was renamed/)
        expect((await statusOf(site)).warnings).toContainEqual(expect.objectContaining({ code: 'host-not-cleaned' }))
      })
      await expectDone(site.run(['member remove', 'node3', '--yes']))
      expect(await hostOutput('node3', 'ls /var/lib/etcd; pgrep -x etcd || :')).toMatch(/^member\.\S+\n$/)
      await untilStatusIsGreen(site)
    },
  )
})
