import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'

import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import type { Run } from '../../instruments/run-cli.ts'
import { hostOutput, labReset, onHost, type NodeName } from '../../lab/lab.ts'
import { loadClients, expectHealthy, leadership } from '../support/cluster.ts'
import { cutSessions } from '../support/cut-sessions.ts'
import { newCluster } from '../support/new-cluster.ts'
import { allowReboots } from '../support/reboots.ts'
import { eventText, expectDone, problemText, stoppedMembers } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const timeout = 360_000
let site: Site

beforeAll(async () => void (site = await newCluster(hosts)))
afterAll(() => site.remove())

async function rolling(code: number, ...args: string[]): Promise<Run> {
  const run = await site.run(['exec --rolling', ...args], { timeoutMs: timeout })
  expect(run.code, eventText(run)).toBe(code)
  return run
}

const onAll = (command: string): Promise<string[]> => Promise.all(hosts.map((host) => hostOutput(host, command)))

describe('exec --rolling', { timeout }, () => {
  test('does not begin while a member is stopped', async () => {
    await hostOutput('node3', 'systemctl stop etcd')
    const run = await rolling(3, '--on', 'node1', '--allow-downtime', '--', 'true')
    expect(problemText(run)).toMatch(/^node3\nthe member is not healthy/)
    await hostOutput('node3', 'systemctl start etcd')
  })

  test('does not reboot hosts on which another etcd runs', async () => {
    const urls =
      '--listen-client-urls=http://127.0.0.1:4001 --advertise-client-urls=http://127.0.0.1:4001 --listen-peer-urls=http://127.0.0.1:7001'
    await hostOutput(
      'node2',
      `systemd-run -u other -p Type=notify /opt/etcd/bin/etcd --data-dir=/var/tmp/other ${urls}`,
    )
    onTestFinished(async () => void (await hostOutput('node2', 'systemctl stop other')))
    const run = await rolling(3, '--reboot')
    expect(problemText(run)).toContain('another etcd runs on node2,')
    expect(stoppedMembers(run)).toEqual([])
  })

  test('a typo leaves a healthy cluster and no unfinished operation', async () => {
    const run = await rolling(1, '--', 'atp-get')
    expect(stoppedMembers(run)).toHaveLength(1)
    expect(run.stdout).toContain('atp-get: not found')
    await expectDone(site.run('status'))
  })

  test('stops at a failure, and the same command resumes with the hosts that are not done', async () => {
    const { leader } = await leadership('node1')
    const command = ['--', 'sh', '-c', 'test ! -e /tmp/broken && echo "$(id -un) $(pgrep -cx etcd)" >>ran']
    await hostOutput(leader as NodeName, 'touch /tmp/broken')
    expect(stoppedMembers(await rolling(1, ...command))).toHaveLength(3)
    await expectHealthy('node1')
    expect(problemText(await site.run('restart'))).toContain('exec --rolling is unfinished')
    expect(problemText(await rolling(3, '--', 'true'))).toContain('another command')
    await onAll('rm -f /tmp/broken')
    expect(stoppedMembers(await rolling(0, ...command))).toEqual([leader])
    expect(await onAll('cat ~deploy/ran')).toEqual(hosts.map(() => 'deploy 0\n'))
    expect((await onAll('ls /var/lib/etcd-deploy/etcd')).join()).not.toMatch(/rolling|operation/)
  })

  test.each([
    ['--continue', 'root\nroot\n'],
    ['--abort', 'root\n'],
  ])('%s after a command was cut off', async (flag, runs) => {
    await hostOutput('node2', 'rm -f /tmp/ran')
    const script = 'id -un >>/tmp/ran; [ "$(wc -l </tmp/ran)" = 2 ] || sleep 300'
    const first = rolling(1, '--sudo', '--on', 'node2', '--', 'sh', '-c', script)
    await expect
      .poll(async () => (await onHost('node2', 'test -s /tmp/ran')).code, { timeout: 120_000, interval: 500 })
      .toBe(0)
    expect(problemText(await rolling(3, flag))).toContain('another run is changing this cluster')
    await cutSessions('node2')
    await first
    await rolling(0, flag)
    expect(await hostOutput('node2', 'cat /tmp/ran')).toBe(runs)
    await expectDone(site.run('status'))
  })

  test('resumes after the replacement of a host that has not survived its turn', async () => {
    const lost = (await leadership('node1')).leader as NodeName
    await hostOutput(lost, 'touch /tmp/broken')
    await rolling(1, '--sudo', '--', 'sh', '-c', 'test ! -e /tmp/broken && echo ran >>/root/turns')
    await labReset([lost])
    for (const refused of [await rolling(3, '--continue'), await site.run('start')])
      expect(problemText(refused)).toContain(`member replace ${lost}`)
    await expectDone(site.run(['member replace', lost, '--yes']))
    expect(stoppedMembers(await rolling(0, '--continue'))).toEqual([lost])
    expect(await onAll('cat /root/turns')).toEqual(hosts.map(() => 'ran\n'))
    await expectDone(site.run('status'))
  })
})

describe('reboots', { timeout }, () => {
  beforeAll(() => allowReboots(hosts))

  async function rebootedBy(...args: string[]): Promise<NodeName[]> {
    await onAll('touch /run/same-boot')
    await rolling(0, ...args)
    const files = await onAll('ls /run')
    return hosts.filter((_, index) => files[index]?.includes('same-boot') === false)
  }

  test('no write fails while all hosts reboot', async () => {
    const recorder = await startRecorder({ ...(await loadClients(site)), writers: 3, rate: 0.1 })
    onTestFinished(() => recorder.abandon())
    expect(await rebootedBy('--reboot', '--', 'true')).toEqual(hosts)
    expectUnharmed(await recorder.stop())
  })

  test('with if-needed, only a host that asks for it reboots', async () => {
    await hostOutput('node2', 'touch /run/reboot-required')
    expect(await rebootedBy('--reboot=if-needed')).toEqual(['node2'])
    await expectDone(site.run('status'))
  })
})
