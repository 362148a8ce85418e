import { setTimeout as sleep } from 'node:timers/promises'

import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'

import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import type { Run } from '../../instruments/run-cli.ts'
import { otherAddress } from '../../lab/addresses.ts'
import { cutPort, healPorts, hostOutput, killHost, labHost, labReset, type NodeName } from '../../lab/lab.ts'
import { bootHost } from '../support/boot-host.ts'
import { loadClientsAt } from '../support/cluster.ts'
import { eventsOf, eventText, expectDone, problemText, summaryOf } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'
import { untilAllHealthy } from '../support/until-healthy.ts'
import { expectIntact, listedMembers, nodesOf } from './members.ts'

const three: NodeName[] = ['node1', 'node2', 'node3']
const four: NodeName[] = [...three, 'node4']
const five: NodeName[] = [...four, 'node5']
const megabytes = 10
let site: Site

beforeAll(async () => {
  await labReset(five)
  site = await newSite({ nodes: ['node1'] })
  await expectDone(site.run('up'))
  await hostOutput(
    'node1',
    `for n in $(seq ${megabytes}); do head -c 750000 /dev/urandom | base64 -w0 | etcdctl put big/$n || exit 1; done`,
  )
})

afterAll(async () => {
  site.remove()
  await labReset(['node4', 'node5'])
})

test('no member is added if its host lacks the address, because a single member would lose its quorum', async () => {
  const node2 = { address: otherAddress('node2'), ssh: { host: labHost('node2').address } }
  site.edit({ nodes: { ...nodesOf('node1'), node2 } })
  const before = await listedMembers('node1')
  const run = await site.run(['member add', 'node2', '--yes'])
  expect(run.code, eventText(run)).toBe(1)
  expect(problemText(run)).toContain(node2.address)
  expect(eventsOf(run, 'change-begin')).toEqual([])
  expect(await listedMembers('node1')).toEqual(before)
})

test('one member becomes three under load; before that up names the commands and changes nothing', async () => {
  site.edit({ nodes: nodesOf(...three) })
  const up = await site.run('up')
  expect(up.code, up.stdout).toBe(3)
  expect(problemText(up)).toMatch(/^etcd-deploy member add node2 -i \S+$/m)
  expect(problemText(up)).toMatch(/^etcd-deploy member add node3 -i \S+$/m)
  expect(summaryOf(up).changed).toEqual([])
  const recorder = await startRecorder(await loadClientsAt(site, { node2: undefined, node3: undefined }))
  const run = await site.run(['member add', 'node2', 'node3'])
  const report = await recorder.stop()
  expect(run.code, eventText(run)).toBe(0)
  expectUnharmed(report)
  await expectIntact(site, three)
  const list = await site.run('member list')
  expect(list.code, list.stdout).toBe(0)
  expect(JSON.parse(list.stdout)).toMatchObject({ members: three.map(() => ({ role: 'voter' })) })
  await expectDone(site.run('status'))
})

test('with one of three members down, member add is refused with the arithmetic', async () => {
  site.edit({ nodes: nodesOf(...four) })
  await hostOutput('node2', 'systemctl stop etcd')
  const run = await site.run(['member add', 'node4'])
  await hostOutput('node2', 'systemctl start etcd')
  expect(run.code, run.stdout).toBe(3)
  expect(problemText(run)).toMatch(/a cluster of 4 must have 3 healthy, 2 are/)
  expect(eventsOf(run, 'change-begin')).toEqual([])
  await untilAllHealthy('node1')
})

test(
  'if the host loses power during member add, the other members stay healthy and the same command finishes',
  { timeout: 300_000 },
  async () => {
    await addWith('node4', four, async () => {
      await hostOutput('node4', 'for i in $(seq 1200); do pidof etcd && exit 0; sleep 0.05; done; exit 1')
      await killHost('node4')
      await bootHost('node4')
    })
  },
)

test(
  'if a new member loses its peers, it gets no vote before it has all data, and the same command finishes',
  { timeout: 300_000 },
  async () => {
    const listed = `etcdctl member list | grep ${labHost('node5').address}`
    await addWith('node5', five, async () => {
      await hostOutput('node1', `for i in $(seq 600); do ${listed} && exit 0; sleep 0.05; done; exit 1`)
      await cutPort('node5', 2380)
      // Without the cut, the member would have its vote by then.
      await sleep(10_000)
      const learning = await hostOutput('node1', listed)
      await healPorts('node5')
      expect(learning).toMatch(/true\n$/)
    })
    const own = 'etcdctl --endpoints=https://127.0.0.1:2379 get big/ --prefix --keys-only --consistency=s | grep -c big'
    expect(await hostOutput('node5', own)).toBe(`${megabytes}\n`)
  },
)

/** Expects the command to succeed despite the fault, or the same command to finish, without lost data. */
async function addWith(name: NodeName, members: NodeName[], fault: () => Promise<void>): Promise<void> {
  site.edit({ nodes: nodesOf(...members) })
  const recorder = await startRecorder(await loadClientsAt(site, { [name]: undefined }))
  onTestFinished(() => recorder.abandon())
  const add = (): Promise<Run> => site.run(['member add', name, '--yes'])
  const [broken] = await Promise.all([add(), fault()])
  const again = broken.code === 0 ? broken : await add()
  const report = await recorder.stop()
  expect(again.code, `${eventText(broken)}\n${eventText(again)}`).toBe(0)
  expectUnharmed(report, { longestGapMs: 2000 })
  await expectIntact(site, members)
  for (const host of members)
    expect(await hostOutput(host, 'ls /var/lib/etcd-deploy/etcd')).toBe('formed.json\nready\nrefuse-if-replaced.sh\n')
}
