import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

import { afterAll, beforeAll, expect, test } from 'vitest'

import { coded } from '../../facts.ts'
import { hostOutput, killHost, labHost, labReset, type NodeName } from '../../lab/lab.ts'
import { startOn } from '../clients/programs.ts'
import { newCluster } from '../support/new-cluster.ts'
import { advised, expectEnd } from '../support/restores.ts'
import { eventText, expectDone } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { expectIntact, listedMembers, nodesOf } from './members.ts'

// The tests build on each other: the cluster shrinks from three members to one.
const long = { timeout: 180_000 }
const data = '/var/lib/etcd'
const readOnly = `mount --bind ${data} ${data} && mount -o remount,bind,ro ${data}`
let site: Site

beforeAll(async () => {
  await labReset(['node4'])
  site = await newCluster(['node1', 'node2', 'node3'], { tls: { mode: 'off' } })
  await hostOutput('node1', 'etcdctl put kept yes')
}, 300_000)

afterAll(async () => {
  site.remove()
  await labReset(['node1'])
})

async function runUntil(command: string[], killAfter: string): Promise<void> {
  const killed = await site.run(command, { killAfter })
  expect(killed.signal, eventText(killed)).toBe('SIGKILL')
}

async function expectStatus(text: RegExp): Promise<void> {
  await expect.poll(async () => (await site.run('status')).stdout, { timeout: 40_000 }).toMatch(text)
}

async function leads(host: NodeName): Promise<boolean> {
  const status = await hostOutput(host, '/opt/etcd/bin/etcdctl endpoint status -w json')
  return /"member_id":(\d+)/.exec(status)?.[1] === /"leader":(\d+)/.exec(status)?.[1]
}

test('a replacement refuses a read-only disk first, and takes its snapshot where there is space', long, async () => {
  const before = await listedMembers('node1')
  await hostOutput('node3', `systemctl stop etcd; ${readOnly}`)
  const replace = ['member replace', 'node3', '--yes']
  const refused = await expectEnd(site.run(replace), 3, /disk-read-only/)
  expect(eventText(refused)).not.toContain('save a snapshot')
  expect(await listedMembers('node1')).toEqual(before)
  expect(existsSync(join(site.folder, '.etcd-deploy', 'test.operation.json'))).toBe(false)
  const [findmnt = 'false'] = /findmnt -T [\w/]+/.exec(eventText(refused)) ?? []
  expect(await hostOutput('node3', findmnt)).toMatch(/ ro,/)
  await hostOutput('node3', `umount ${data}`)

  const [leader, follower] = (await leads('node1')) ? (['node1', 'node2'] as const) : (['node2', 'node1'] as const)
  const state = '/var/lib/etcd-deploy/etcd'
  await hostOutput(
    follower,
    `cp -a ${state} /root/state && mount -t tmpfs -o size=8m tmpfs ${state} && cp -a /root/state/. ${state}/`,
  )
  await expectEnd(site.run(replace), 0, new RegExp(`no space[^]*trying another[^]*through ${leader}[^]*snapshot saved`))
  await hostOutput(follower, `umount ${state}`)
})

test('a replacement on another host names the client of the old one', long, async () => {
  const old = labHost('node3').address
  await hostOutput('node1', 'cp /opt/etcd/bin/etcdctl /var/tmp/app')
  await startOn('node1', 'app', `/var/tmp/app --endpoints http://${old}:2379 watch a`)
  await expect.poll(() => hostOutput('node1', `ss -Htnp dst ${old}:2379`)).toContain('"app"')
  const client = `${labHost('node1').address} \\(app\\)`
  await expectEnd(
    site.run(['member replace', 'node3', '--with', labHost('node4').address, '--yes', '--no-snapshot']),
    0,
    new RegExp(`node3 will stop serving, which can cut off: ${client}[^]*have not returned[^]*${client}`),
  )
  await hostOutput('node1', 'systemctl stop app || :')
  await expectDone(site.run(['member remove', old, '--yes']))
})

test('a member with a read-only disk is removed, and its host is cleaned up later', long, async () => {
  await hostOutput('node4', readOnly)
  const remove = ['member remove', 'node3', '--yes', '--no-snapshot']
  await expectEnd(site.run(remove), 0, /the data cannot be renamed/)
  expect(await listedMembers('node1')).toHaveLength(2)
  await expectStatus(/"code":"host-not-cleaned"/)
  await hostOutput('node4', `umount ${data}`)
  await expectEnd(site.run(remove), 0, /its data was renamed/)
})

test('a new member with damaged data is removed and added again', long, async () => {
  const nodes = nodesOf('node1', 'node2', 'node3')
  const add = ['member add', 'node3', '--yes']
  site.edit({ nodes })
  await runUntil(add, '"change-end".*add node3 to')
  await hostOutput(
    'node3',
    `systemctl stop etcd; cd ${data}; mkdir -p member/snap; head -c 65536 /dev/urandom >member/snap/db; chown -R etcd: member`,
  )
  const failed = await expectEnd(site.run(add), 1, coded('data-damaged', 'damaged'), /check the disk/)
  expect(eventText(failed)).not.toMatch(/no quorum|etcd-deploy recover/)
  await expectDone(site.run([...advised(failed, /^member remove/), '--yes', '--no-snapshot']))
  site.edit({ nodes })
  await expectDone(site.run(advised(failed, /^member add/)))
  await expectIntact(site, ['node1', 'node2', 'node3'])
  await expectDone(site.run(['member remove', 'node3', '--yes', '--no-snapshot']))
})

const removeSecond = ['member remove', 'node2', '--yes', '--no-snapshot']

test('the removal of one of two members can be cancelled after that member has stopped', long, async () => {
  await runUntil(removeSecond, '"record-written"')
  await hostOutput('node2', 'systemctl stop etcd')
  await expectStatus(/^(?=[^]*"voters": ?2)[^]*the others wait for it/)
  const refused = await expectEnd(site.run(removeSecond), 3, /removal-stalled/)
  await expectDone(site.run([...advised(refused, /--abort/), '--yes']))
  await expectStatus(/start it with: etcd-deploy start/)
  await expectDone(site.run('start'))
  await expectIntact(site, ['node1', 'node2'])
})

test('the data of the leaving member is recovered after the other one is lost', long, async () => {
  await runUntil(removeSecond, '"record-written"')
  expect(readFileSync(site.file, 'utf8')).not.toContain('node2')
  await killHost('node1')
  const refused = await expectEnd(site.run(removeSecond), 3, /node2 may have a copy/)
  await expectDone(site.run([...advised(refused, /--abort/), '--yes']))
  await expectStatus(/if node1 cannot be repaired.*etcd-deploy recover/)
  await expectDone(site.run(['recover', '--gone', 'node1', '--yes']))
  expect(await hostOutput('node2', 'etcdctl get kept --print-value-only')).toBe('yes\n')
})
