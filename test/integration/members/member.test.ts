import { afterAll, beforeAll, expect, test } from 'vitest'
import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import { hostOutput, killHost, labHost, labReset, labUp, spareAddress, type NodeName } from '../../lab/lab.ts'
import { clientsAt, expectHealthy } from '../support/cluster.ts'
import { newSite, type Site } from '../support/site.ts'
import { eventsOf, summaryOf, problemText } from '../support/run-events.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3', 'node4']
let site: Site

beforeAll(async () => {
  await labUp({ hosts: 4 })
  await labReset(hosts)
  site = await newSite({ nodes: ['node1'] })
  const { code, stdout } = await site.run('up')
  expect(code, stdout).toBe(0)
})

afterAll(async () => {
  site.remove()
  await labReset(hosts)
})

test(
  'one member becomes three under load; before that up names the commands and changes nothing',
  { timeout: 300_000 },
  async () => {
    site.edit({ nodes: nodesOf('node1', 'node2', 'node3') })
    const up = await site.run('up')
    expect(up.code, up.stdout).toBe(3)
    expect(problemText(up)).toMatch(/^etcd-deploy member add node2$/m)
    expect(problemText(up)).toMatch(/^etcd-deploy member add node3$/m)
    expect(summaryOf(up).changed).toEqual([])
    const recorder = await startRecorder(await clientsAt(site, { node2: undefined, node3: undefined }))
    const run = await site.run(['member add', 'node2', 'node3'])
    const report = await recorder.stop()
    expect(run.code, run.stdout + run.stderr).toBe(0)
    expectUnharmed(report)
    await expectIntact(3)
  },
)

test(
  'up reports a member whose disk was wiped and names member replace, which rebuilds it',
  { timeout: 300_000 },
  async () => {
    const before = await idOf('node2')
    await hostOutput('node2', 'systemctl stop etcd; rm -rf /var/lib/etcd/member')
    const up = await site.run('up')
    expect(up.code, up.stdout).toBe(3)
    expect(problemText(up)).toMatch(/etcd-deploy member replace node2/)
    const recorder = await startRecorder(await clientsAt(site, { node2: undefined }))
    const run = await site.run(['member replace', 'node2'])
    const report = await recorder.stop()
    expect(run.code, run.stdout + run.stderr).toBe(0)
    expectUnharmed(report)
    expect(await idOf('node2')).not.toBe(before)
    await expectIntact(3)
  },
)

test('member replace renames the data of a member whose host is alive', { timeout: 300_000 }, async () => {
  const refused = await site.run(['member replace', 'node3'])
  expect(refused.code, refused.stdout).toBe(3)
  const recorder = await startRecorder(await clientsAt(site, { node3: undefined }))
  const run = await site.run(['member replace', 'node3', '--yes'])
  const report = await recorder.stop()
  expect(run.code, run.stdout + run.stderr).toBe(0)
  expectUnharmed(report)
  expect(await hostOutput('node3', 'ls /var/lib/etcd')).toMatch(/^member\.\d{4}-/m)
  await expectIntact(3)
})

test(
  'member replace --with moves a member from a dead host to another one, and edits the inventory',
  { timeout: 300_000 },
  async () => {
    await killHost('node3')
    const address = labHost('node4').address
    const run = await site.run(['member replace', 'node3', '--with', address, '--yes'])
    expect(run.code, run.stdout + run.stderr).toBe(0)
    expect(await hostOutput('node1', 'etcdctl member list')).toContain(`https://${address}:2380`)
    await expectIntact(3)
  },
)

test('with one of three members down, member add is refused with the arithmetic', async () => {
  await hostOutput('node2', 'systemctl stop etcd')
  site.edit({
    nodes: {
      ...site.inventory.nodes,
      node3: { address: labHost('node4').address },
      node5: { address: spareAddress(99) },
    },
  })
  const run = await site.run(['member add', 'node5'])
  expect(run.code, run.stdout).toBe(3)
  expect(problemText(run)).toMatch(/a cluster of 4 must have 3 healthy, 2 are/)
  expect(eventsOf(run, 'change-begin')).toEqual([])
})

async function expectIntact(members: number): Promise<void> {
  await expectHealthy('node1')
  const list = await site.run(['member list'])
  expect(list.code, list.stdout).toBe(0)
  expect((JSON.parse(list.stdout) as { members: { role: string }[] }).members.map(({ role }) => role)).toEqual(
    Array.from({ length: members }, () => 'voter'),
  )
  const hashes = JSON.parse(await hostOutput('node1', 'etcdctl endpoint hashkv --cluster -w json')) as {
    HashKV: { hash: number }
  }[]
  expect(new Set(hashes.map(({ HashKV }) => HashKV.hash)).size).toBe(1)
  const up = await site.run('up')
  expect(up.code, problemText(up)).toBe(0)
  expect(summaryOf(up)).toMatchObject({ changed: [], restarted: [] })
  const status = await site.run('status')
  expect(status.code, status.stdout).toBe(0)
}

async function idOf(name: string): Promise<string | undefined> {
  const list = await site.run(['member list'])
  const { members } = JSON.parse(list.stdout) as { members: { name: string; id: string }[] }
  return members.find((member) => member.name === name)?.id
}

function nodesOf(...names: NodeName[]) {
  return Object.fromEntries(names.map((name) => [name, { address: labHost(name).address }]))
}
