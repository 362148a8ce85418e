import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'

import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import { hostOutput, killHost, labHost, labReset, onHost, type NodeName } from '../../lab/lab.ts'
import { labRelease } from '../../lab/releases/versions.ts'
import { bootHost } from '../support/boot-host.ts'
import { loadClientsAt } from '../support/cluster.ts'
import { expectReported, eventsOf, eventText, expectDone, notesOf, problemText } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'
import { untilHealthy } from '../support/until-healthy.ts'
import { expectIntact, listedMembers, nodesOf } from './members.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
let site: Site

beforeAll(async () => {
  await labReset([...hosts, 'node4'])
  site = await newSite({ nodes: hosts })
  await expectDone(site.run('up'))
})

afterAll(async () => {
  site.remove()
  await labReset(['node4'])
})

test('a member without data does not start as a new one when its host boots, and up and restart name member replace', async () => {
  await hostOutput('node2', 'systemctl stop etcd; rm -rf /var/lib/etcd/member')
  await killHost('node2')
  await bootHost('node2')
  await untilHealthy(async () => (await onHost('node2', 'journalctl -u etcd -b')).stdout.includes('refusing to start'))
  const restart = await site.run(['restart', '--on', 'node2', '--yes'])
  for (const run of [restart, await site.run('up')]) {
    expect(run.code, eventText(run)).toBe(3)
    expect(problemText(run)).toMatch(/etcd-deploy member replace node2/)
  }
  expectReported('a restart of a member without data', restart)
  expect(await hostOutput('node2', 'ls -A /var/lib/etcd')).toBe('')
})

test('member replace rebuilds that member with a new ID, and asks no question', async () => {
  const idOf = async () => (await listedMembers('node1')).find(({ name }) => name === 'node2')?.id
  const before = await idOf()
  expect(await replaceUnderLoad('node2')).not.toContain('renamed')
  expect(await idOf()).not.toBe(before)
  await expectIntact(site, hosts)
})

test('member replace asks before it renames the data of a member whose host is alive', async () => {
  const refused = await site.run(['member replace', 'node3'])
  expect(refused.code, refused.stdout).toBe(3)
  const notes = await replaceUnderLoad('node3', '--yes')
  const folder = await hostOutput('node3', 'ls -d /var/lib/etcd/member.2*')
  expect(notes).toContain(`its old data was renamed to ${folder.trim()}`)
  await expectIntact(site, hosts)
})

test('member replace --with moves a member from a dead host to another one, and edits the inventory', async () => {
  await killHost('node3')
  // The dead member may have been the leader.
  for (const host of ['node1', 'node2'] as const) {
    const health = 'etcdctl --endpoints=https://127.0.0.1:2379 endpoint health'
    await untilHealthy(async () => (await onHost(host, health)).code === 0)
  }
  const { address } = labHost('node4')
  const asked = await site.run(['member replace', 'node3', '--with', address, '--no-snapshot'])
  expect([asked.code, problemText(asked)]).toEqual([3, expect.stringMatching(`replace node3.*${address}`)])
  await replaceUnderLoad('node3', '--with', address, '--yes')
  expect(await hostOutput('node1', 'etcdctl member list')).toContain(`https://${address}:2380`)
  await expectIntact(site, hosts, ['node1', 'node2', 'node4'])
})

test('status reminds of the old host, and member remove cleans it up by its address', async () => {
  const { address } = labHost('node3')
  expect(await site.run('status')).toMatchObject({
    code: 4,
    stdout: expect.stringContaining(`etcd-deploy member remove ${address}`),
  })
  await bootHost('node3')
  // The host may have died during an operation that has ended since.
  const record = JSON.stringify({ name: 'upgrade', args: { from: '3.6.11', to: labRelease['3.6'] } })
  await hostOutput('node3', 'cat >/var/lib/etcd-deploy/etcd/operation.json', record)
  await expectDone(site.run(['member remove', address]))
  const left = await onHost(
    'node3',
    'ls -d /etc/systemd/system/etcd.service /etc/etcd* /var/lib/etcd/member*; pidof etcd',
  )
  expect(left.stdout).toMatch(/^\/var\/lib\/etcd\/member\.\S+\n(\/var\/lib\/etcd\/member\.\S+\n)*$/)
  expect(await site.run('status')).toMatchObject({ code: 0, stdout: expect.not.stringContaining(address) })
  await expectIntact(site, hosts, ['node1', 'node2', 'node4'])
})

test('if two of three hosts lost their data, no command forms a second cluster, with or without pki/', async () => {
  const emptied: NodeName[] = ['node2', 'node4']
  await labReset(emptied)
  const up = await site.run('up')
  expect(up.code, eventText(up)).toBe(3)
  expect(eventsOf(up, 'change-begin')).toEqual([])
  expectReported('two of three hosts are new', up)
  const other = await newSite({ nodes: hosts })
  onTestFinished(() => other.remove())
  other.edit({ nodes: { ...nodesOf('node1', 'node2'), node3: { address: labHost('node4').address } } })
  const withoutPki = await other.run(['up', '--yes'])
  expect(withoutPki.code, eventText(withoutPki)).toBe(3)
  expect(eventsOf(withoutPki, 'change-begin')).toEqual([])
  for (const host of emptied) expect((await onHost(host, 'pidof etcd; ls -d /var/lib/etcd /etc/etcd')).stdout).toBe('')
})

async function replaceUnderLoad(name: NodeName, ...options: string[]): Promise<string> {
  const recorder = await startRecorder(await loadClientsAt(site, { [name]: undefined }))
  const run = await site.run(['member replace', name, ...options])
  const report = await recorder.stop()
  expect(run.code, eventText(run)).toBe(0)
  expectUnharmed(report)
  return notesOf(run)
}
