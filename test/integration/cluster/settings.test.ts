import { afterAll, beforeAll, expect, test } from 'vitest'

import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import { runEtcdDeploy } from '../../instruments/run-cli.ts'
import { hostOutput, labReset, type NodeName } from '../../lab/lab.ts'
import { loadClients, expectHealthy, leadership } from '../support/cluster.ts'
import { footprint, footprints } from '../support/footprint.ts'
import { eventsOf, eventText, expectDone, summaryOf, stoppedMembers, problemText } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const good = { 'heartbeat-interval': '200ms', 'election-timeout': '2s' } as const
/** The inventory check accepts this value, but etcd exits at once. */
const bad = { ...good, 'log-outputs': '/nonexistent/etcd.log' } as const
let site: Site

beforeAll(async () => {
  await labReset(hosts)
  site = await newSite({ nodes: hosts })
  await expectDone(site.run('up'))
})

afterAll(() => site.remove())

test('plan shows the difference and the members that would restart, the leader last, and changes nothing', async () => {
  const { leader } = await leadership('node1')
  const before = await footprints(hosts)
  site.edit({ settings: good })
  const run = await runEtcdDeploy(['plan', site.file, '--detailed-exitcode'], { timeoutMs: 60_000, env: site.env })
  expect(run.code, run.stdout + run.stderr).toBe(4)
  expect(run.stdout).toMatch(/^ *\+ETCD_HEARTBEAT_INTERVAL=200$/m)
  const followers = hosts.filter((host) => host !== leader)
  expect(run.stdout).toContain(`in this order: ${[...followers, leader].join(', ')}.`)
  expect(await footprints(hosts)).toEqual(before)
})

test('plan --json lists every wave, and differences only change the exit code with --detailed-exitcode', async () => {
  const { code, stdout } = await site.run('plan')
  expect(code).toBe(0)
  const planned = stdout.split('\n').find((line) => line.includes('"type":"plan"')) ?? ''
  const { waves } = JSON.parse(planned) as { waves: { takesDown?: string }[][] }
  expect(waves.map((wave) => wave.length)).toEqual([1, 1, 1])
})

test('new settings restart one member at a time, and the leader last, after it has handed over the leadership', async () => {
  const before = await leadership('node1')
  const beganS = Math.floor(Date.now() / 1000)
  const recorder = await startRecorder(await loadClients(site))
  const run = await site.run('up')
  const report = await recorder.stop()
  expect(run.code, run.stdout).toBe(0)
  expect(stoppedMembers(run).at(-1)).toBe(before.leader)
  expect(stoppedMembers(run).toSorted()).toEqual(hosts)
  const starts = run.events.filter(({ type }) => type === 'change-begin' || type === 'change-end')
  expect(starts.map(({ type }) => type)).toEqual(hosts.flatMap(() => ['change-begin', 'change-end']))
  expect((await leadership('node1')).term).toBeLessThanOrEqual(before.term + 1)
  // A leader that stops hands over by itself. This line proves that it was no longer the leader.
  const stopping = await hostOutput(
    before.leader as NodeName,
    `journalctl -u etcd -o cat --no-pager --since=@${beganS}`,
  )
  expect(stopping).toMatch(/skipped leadership transfer.*local server is not leader/)
  expectUnharmed(report, { longestGapMs: 2000 })
  for (const host of hosts) expect(await runningWith(host), host).toMatch(/^ETCD_HEARTBEAT_INTERVAL=200$/m)
})

test('plan then finds nothing to change', async () => {
  const { code } = await site.run(['plan', '--detailed-exitcode'])
  expect(code).toBe(0)
})

test('--on limits which members change, and the others keep their settings', async () => {
  site.edit({ settings: { ...good, 'snapshot-count': 20_000 } })
  const run = await site.run(['up', '--on', 'node2'])
  expect(run.code, run.stdout).toBe(0)
  expect(stoppedMembers(run)).toEqual(['node2'])
  const rest = await site.run('up')
  expect(stoppedMembers(rest).toSorted()).toEqual(['node1', 'node3'])
})

test('a member that does not start is rolled back to its previous files, and the others are not touched', async () => {
  const before = await footprints(hosts)
  const kept = site.inventory.settings ?? {}
  site.edit({ settings: { ...kept, ...bad } })
  const run = await site.run('up')
  expect(run.code, run.stdout).toBe(1)
  expect(problemText(run)).toMatch(/\/nonexistent/)
  expect(problemText(run)).toMatch(/rolled back to its previous files and is healthy again/)
  const [first, ...others] = stoppedMembers(run) as NodeName[]
  expect(others).toEqual([])
  for (const [index, host] of hosts.entries()) {
    if (host === first) expect(await runningWith(host)).not.toMatch(/LOG_OUTPUTS/)
    else expect(await footprint(host), host).toBe(before[index])
  }
  await expectHealthy('node1')
  site.edit({ settings: kept })
  const good = await site.run('up')
  expect(good.code, good.stdout).toBe(0)
  expect(stoppedMembers(good)).toEqual([])
})

test('after the controller was killed with a bad setting, up with the corrected inventory works', async () => {
  const kept = site.inventory.settings ?? {}
  const before = await footprints(hosts)
  site.edit({ settings: { ...kept, ...bad } })
  // The events are: lock, stage, begin of the first change.
  const killed = await site.run('up', { killAt: 3 })
  expect(killed.signal).toBe('SIGKILL')
  const first = stoppedMembers(killed)[0]
  site.edit({ settings: kept })
  const run = await site.run('up')
  expect(run.code, run.stdout).toBe(0)
  await expectHealthy('node1')
  for (const [index, host] of hosts.entries()) {
    if (host !== first) expect(await footprint(host), host).toBe(before[index])
  }
  expect(await rollbackFiles(first as NodeName), eventText(run)).toBe('')
  expect(summaryOf(await site.run('up')).changed).toEqual([])
})

test('up also removes the rollback files if systemd starts the member between the two probes of its host', async () => {
  // The state after such a kill. This systemctl starts the member at the beginning of the second probe, once up has corrected the file.
  const systemctl = `#!/bin/sh
case $* in *' -p Job '*) grep -q LOG_OUTPUTS /etc/etcd/etcd.env || { rm "$0"; /bin/systemctl start etcd; } ;; esac
exec /bin/systemctl "$@"
`
  await hostOutput(
    'node2',
    `set -e
     systemctl stop etcd
     mkdir /var/lib/etcd-deploy/etcd/previous
     echo ETCD_LOG_OUTPUTS=${bad['log-outputs']} >>/etc/etcd/etcd.env
     cat >/usr/local/sbin/systemctl && chmod +x /usr/local/sbin/systemctl`,
    systemctl,
  )
  const run = await site.run('up')
  expect(run.code, run.stdout).toBe(0)
  await hostOutput('node2', 'test ! -e /usr/local/sbin/systemctl')
  expect(stoppedMembers(run)).toEqual([])
  expect(await rollbackFiles('node2'), eventText(run)).toBe('')
})

test('up removes the files of a restart that was killed while it made its backups', async () => {
  await hostOutput('node2', 'mkdir /var/lib/etcd-deploy/etcd/previous.new')
  await expectDone(site.run('up'))
  expect(await rollbackFiles('node2')).toBe('')
})

test('a stopped member is started before any other restarts, so the quorum is never at risk', async () => {
  await hostOutput('node3', 'systemctl stop etcd')
  site.edit({ settings: { ...good, 'snapshot-count': 30_000 } })
  const run = await site.run('up')
  expect(run.code, run.stdout).toBe(0)
  const [firstChange] = eventsOf(run, 'change-begin')
  expect(firstChange?.host).toBe('node3')
  expect(stoppedMembers(run).toSorted()).toEqual(['node1', 'node2'])
})

function rollbackFiles(host: NodeName): Promise<string> {
  return hostOutput(host, "find /var/lib/etcd-deploy -name 'previous*'")
}

function runningWith(host: NodeName): Promise<string> {
  return hostOutput(host, `tr '\\0' '\\n' </proc/$(systemctl show etcd -p MainPID --value)/environ`)
}
