import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'

import { expect, test } from 'vitest'

import type { ClusterStatus } from '#features/status/model.ts'
import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { hostOutput, killHost, labHost, onHost, type NodeName } from '../../lab/lab.ts'
import { bootHost } from '../support/boot-host.ts'
import { nodesInFile, untilLeaderless } from '../support/lost-hosts.ts'
import { expectDone } from '../support/run-events.ts'
import { storeOf } from '../support/store.ts'
import {
  clusterOn,
  database,
  expectEnd,
  keysOn,
  long,
  loseHosts,
  lost,
  put,
  recover,
  statusOf,
  three,
  writerOn,
} from './lost-quorum.ts'

test('one survivor forms a new cluster, and the dead hosts are stopped when they return', long, async () => {
  const site = await clusterOn(three)
  site.edit({ ssh: { ...site.inventory.ssh, timeouts: { start: '60s', connect: '6s' } } })
  await put('node1', 'kept')
  const before = await statusOf(site)
  const inode = await hostOutput('node1', `stat -c %i ${database}`)
  // The lost hosts keep the record of this operation.
  await site.run(['exec', '--rolling', '--', 'true'], { killAt: 2 })
  await hostOutput('node3', 'test -e /var/lib/etcd-deploy/etcd/operation.json')
  await Promise.all(lost.map(killHost))
  await untilLeaderless('node1')
  expect((await site.run('status')).stdout).toContain('etcd-deploy recover --gone node2,node3')
  await expectEnd(
    site,
    ['recover', '--yes'],
    3,
    /found node1: revision 2, 1 key[^]*broken network[^]*recover --gone node2,node3/,
  )
  await expectEnd(site, recover, 0, /source: node1: revision 2[^]*writes that node2, node3 acknowledged may be missing/)
  expect(await keysOn('node1')).toEqual(['kept'])
  expect(nodesInFile(site)).toEqual(['node1'])
  expect(await hostOutput('node1', 'stat -c %i /var/lib/etcd/member.2*/snap/db')).toBe(inode)
  expect((await onHost('node1', 'timeout 10 etcdctl watch kept --rev 3')).stderr).toContain('has been compacted')
  const after = await statusOf(site)
  expect(after).toMatchObject({ exitCode: 0, revision: 1_000_000_002 })
  expect(after.clusterId).not.toBe(before.clusterId)
  await expectEnd(site, ['member remove', 'node2'], 1, /if the host no longer exists/)

  const writer = await writerOn(site, lost)
  await bootHost('node2')
  await expect
    .poll(async () => errorsOf(await statusOf(site)), { timeout: 60_000, interval: 1000 })
    .toEqual([expect.stringMatching(/^node2 .* is back/)])
  await bootHost('node3')
  await put('node3', 'split')
  const both = await statusOf(site)
  expect([both.exitCode, ...errorsOf(both)]).toEqual([1, ...lost.map(() => expect.stringContaining('serves clients'))])
  await expectEnd(site, ['up'], 1, /is back[^]*member remove node2[^]*member remove node3/)
  await expectEnd(site, recover, 3, /sees a leader[^]*is back/)
  // The user has entered the hosts again too early.
  const recovered = readFileSync(site.file)
  site.edit({})
  const early = await statusOf(site)
  expect(early).toMatchObject({ exitCode: 1, operation: null, members: [{ name: 'node1', role: 'leader' }] })
  expect(errorsOf(early)).toEqual(errorsOf(both))
  await expectEnd(site, ['status', '--deep'], 1, /is back/)
  await expectEnd(site, ['member add', ...lost, '--yes'], 3, /member remove node2/)
  await expectEnd(site, ['up'], 3, /member remove node2/)
  writeFileSync(site.file, recovered)
  await expectDone(site.run(['member remove', 'node2']))
  await expectDone(site.run(['member remove', labHost('node3').address]))
  for (const host of lost) expect(await hostOutput(host, 'pgrep -x etcd; ls /var/lib/etcd')).toMatch(/^member\.2\S+\n$/)
  expect((await storeOf(site)).records.ended).toEqual([])
  expectUnharmed(await writer.stop(), { longestGapMs: 5000 })
  site.edit({})
  await expectDone(site.run(['member add', ...lost, '--yes']))
  expect((await statusOf(site)).exitCode).toBe(0)
})

test('without intact data the newest backup is restored, and without hosts a copy of it', long, async () => {
  const pair: NodeName[] = ['node1', 'node2']
  const site = await clusterOn(pair, { backup: { every: '6h' } }, ['node3'])
  const file = join(site.folder, 'copy.db')
  await put('node1', 'saved')
  await expectDone(site.run('backup now'))
  await expectDone(site.run(['snapshot save', file]))
  await expectDone(site.run(['stop', '--yes']))
  await expectEnd(site, ['recover', '--yes'], 3, /enough members have their data[^]*etcd-deploy start/)
  await hostOutput('node2', 'rm -r /var/lib/etcd/member')
  await hostOutput('node1', `dd if=/dev/zero of=${database} bs=4096 count=2 conv=notrunc`)
  await expectEnd(
    site,
    ['recover', '--yes'],
    3,
    /node1 may be damaged[^]*at revision 2: etcd-deploy recover .*--from 2/,
  )
  await hostOutput('node1', 'rm -r /var/lib/etcd/member')
  await expectEnd(site, ['recover', '--yes'], 0, /source: backup .*revision 2/)
  expect(await keysOn('node2')).toEqual(['saved'])

  await loseHosts(pair)
  await expectEnd(site, ['recover'], 3, /enter new ones[^]*recover --gone node1,node2 --from FILE/)
  site.edit({ nodes: { node3: { address: labHost('node3').address } } })
  await expectEnd(site, ['recover'], 3, /no host has data[^]*recover --gone node1,node2 .*--from FILE/)
  writeFileSync(`${file}.gz`, gzipSync(readFileSync(file)))
  await expectDone(site.run(['recover', '--gone', 'node1,node2', '--from', `${file}.gz`, '--yes']))
  expect(await keysOn('node3')).toEqual(['saved'])
})

function errorsOf({ warnings }: ClusterStatus): string[] {
  return warnings.filter(({ isError }) => isError === true).map(({ message }) => message)
}
