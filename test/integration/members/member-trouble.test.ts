import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { startRecorder, type Recorder } from '../../instruments/recorder.ts'
import type { Run } from '../../instruments/run-cli.ts'
import { otherAddress } from '../../lab/addresses.ts'
import {
  cutPort,
  healPorts,
  hostOutput,
  killHost,
  labHost,
  labReset,
  onHost,
  startHost,
  type NodeName,
} from '../../lab/lab.ts'
import { lockIsFree } from '../kill/leftovers.ts'
import { clientsAt, expectHealthy } from '../support/cluster.ts'
import { newCluster } from '../support/new-cluster.ts'
import { message } from '../support/message.ts'
import { newSite, type Site } from '../support/site.ts'
import { eventsOf, expectDone, summaryOf, eventText, problemText } from '../support/run-events.ts'
import { untilHealthy } from '../support/until-healthy.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const add = ['member add', 'node3', '--yes']
let site: Site

beforeAll(async () => {
  await labReset(hosts)
  site = await newCluster(['node1', 'node2'])
})

afterAll(async () => {
  site.remove()
  await labReset(hosts)
})

test(
  'no member is added if its host lacks the address, because a single member would lose its quorum',
  { timeout: 300_000 },
  async () => {
    const { address } = labHost('node3')
    site.edit({
      nodes: { ...nodesOf('node1', 'node2'), node3: { address: otherAddress('node3'), ssh: { host: address } } },
    })
    onTestFinished(() => site.edit({ nodes: nodesOf(...hosts) }))
    const before = await hostOutput('node1', 'etcdctl member list')
    const run = await site.run(add)
    expect(run.code, eventText(run)).toBe(1)
    expect(problemText(run)).toContain(otherAddress('node3'))
    expect(eventsOf(run, 'change-begin')).toEqual([])
    expect(await hostOutput('node1', 'etcdctl member list')).toBe(before)
  },
)

test(
  'if the host loses power during member add, the other members stay healthy and the same command finishes',
  { timeout: 600_000 },
  async () => {
    const recorder = await startRecorder(await clientsAt(site, { node3: undefined }))
    const running = site.run(add)
    await hostOutput('node3', 'for i in $(seq 1200); do pidof etcd && exit 0; sleep 0.05; done; exit 1')
    await killHost('node3')
    await startHost('node3')
    const broken = await running
    // The host is still booting, but the next run needs its sshd.
    await hostOutput('node3', 'for i in $(seq 600); do ss -ltn | grep -q :22 && exit 0; sleep 0.05; done; exit 1')
    await expectFinished(broken, recorder)
  },
)

test(
  'if a new member loses its peers, it gets no vote before it has all data, and the same command finishes',
  { timeout: 600_000 },
  async () => {
    await expectDone(site.run(['member remove', 'node3', '--yes']))
    site.edit({ nodes: nodesOf(...hosts) })
    const recorder = await startRecorder(await clientsAt(site, { node3: undefined }))
    const running = site.run(add)
    const { address } = labHost('node3')
    await hostOutput(
      'node1',
      `for i in $(seq 600); do etcdctl member list | grep ${address} && exit 0; sleep 0.05; done; exit 1`,
    )
    await cutPort('node3', 2380)
    await new Promise((resolve) => setTimeout(resolve, 15_000))
    const learning = await hostOutput('node1', `etcdctl member list | grep ${labHost('node3').address}`)
    expect(learning).toMatch(/true\n$/)
    await healPorts('node3')
    await expectFinished(await running, recorder)
  },
)

test(
  'a member without data does not start as a new one when its host boots, and member replace restores it',
  { timeout: 600_000 },
  async () => {
    await hostOutput('node2', 'systemctl stop etcd; rm -rf /var/lib/etcd/member')
    await killHost('node2')
    await startHost('node2')
    await untilHealthy(
      async () => (await onHost('node2', 'systemctl is-failed etcd')).stdout.trim() === 'failed' || refusedToStart(),
    )
    expect(await hostOutput('node2', 'ls -A /var/lib/etcd')).toBe('')
    const restart = await site.run(['restart', '--on', 'node2', '--yes'])
    expect(restart.code, eventText(restart)).toBe(3)
    expect(problemText(restart)).toMatch(/etcd-deploy member replace node2/)
    message('a restart of a member without data', restart)
    expect(await hostOutput('node2', 'ls -A /var/lib/etcd')).toBe('')
    await expectDone(site.run(['member replace', 'node2', '--yes']))
    await expectIntact()
  },
)

test(
  'if two of three hosts lost their data, no command forms a second cluster, with or without pki/',
  { timeout: 600_000 },
  async () => {
    await labReset(['node2', 'node3'])
    const up = await site.run('up')
    expect(up.code, eventText(up)).toBe(3)
    expect(eventsOf(up, 'change-begin')).toEqual([])
    message('two of three hosts are new', up)
    const other = await newSite({ nodes: hosts })
    const stranger = await other.run(['up', '--yes'])
    other.remove()
    expect(stranger.code, eventText(stranger)).toBe(3)
    expect(eventsOf(stranger, 'change-begin')).toEqual([])
    for (const host of ['node2', 'node3'] as const)
      expect((await onHost(host, 'pidof etcd; ls -d /var/lib/etcd /etc/etcd')).stdout).toBe('')
  },
)

/** Expects the command to succeed, or the same command to finish, without lost data. */
async function expectFinished(broken: Run, recorder: Recorder): Promise<void> {
  const again = broken.code === 0 ? broken : await site.run(add)
  const report = await recorder.stop()
  expect(again.code, `${eventText(broken)}\n${eventText(again)}`).toBe(0)
  expectUnharmed(report, { longestGapMs: 2000 })
  await expectIntact(broken)
}

async function refusedToStart(): Promise<boolean> {
  return (await onHost('node2', 'journalctl -u etcd -b --no-pager')).stdout.includes('refusing to start')
}

async function expectIntact(broken?: Run): Promise<void> {
  const events = broken === undefined ? '' : eventText(broken)
  await expectHealthy('node1')
  const list = await hostOutput('node1', 'etcdctl member list')
  expect(
    list
      .trim()
      .split('\n')
      .map((line) => line.split(', ').at(-1)),
    events,
  ).toEqual(['false', 'false', 'false'])
  const up = await site.run('up')
  expect(up.code, `${events}\n${eventText(up)}`).toBe(0)
  expect(summaryOf(up)).toMatchObject({ changed: [], restarted: [] })
  for (const host of hosts) {
    expect(await lockIsFree(host), `${events}: the lock of ${host}`).toBe(true)
    expect(await hostOutput(host, 'ls /var/lib/etcd-deploy/etcd'), events).toBe('formed.json\nready\n')
  }
}

function nodesOf(...names: NodeName[]) {
  return Object.fromEntries(names.map((name) => [name, { address: labHost(name).address }]))
}
