import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'

import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'

import type { ClusterStatus } from '#features/status/model.ts'
import { coded } from '../../facts.ts'
import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { startRecorder, type Recorder } from '../../instruments/recorder.ts'
import { hostOutput, killHost, labHost, onHost, type NodeName } from '../../lab/lab.ts'
import { bootHost } from '../support/boot-host.ts'
import { loadClientsAt } from '../support/cluster.ts'
import { hideHosts, nodesInFile, untilLeaderless } from '../support/lost-hosts.ts'
import { newCluster } from '../support/new-cluster.ts'
import { expectDone } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { openSiteStore } from '../support/store.ts'
import {
  deployClusterOn,
  database,
  expectEnd,
  readKeysOn,
  long,
  loseHosts,
  lost,
  put,
  recover,
  readClusterStatus,
  three,
} from './lost-quorum.ts'

describe('one survivor forms a new cluster, and the dead hosts are stopped when they return', long, () => {
  let site: Site
  let before: ClusterStatus
  let inode: string
  /** Writes to the new cluster from before the dead hosts return until they are removed. */
  let writer: Recorder

  beforeAll(async () => {
    site = await newCluster(three)
    site.edit({ ssh: { ...site.inventory.ssh, timeouts: { start: '60s', connect: '6s' } } })
    await hostOutput('node1', 'etcdctl put kept yes')
    before = await readClusterStatus(site)
    inode = await hostOutput('node1', `stat -c %i ${database}`)
    // The lost hosts keep the record of this operation.
    await site.run(['exec', '--rolling', '--', 'true'], { killAt: 2 })
    await hostOutput('node3', 'test -e /var/lib/etcd-deploy/etcd/operation.json')
    await Promise.all(lost.map(killHost))
  }, long.timeout)
  afterAll(() => {
    writer?.abandon()
    site.remove()
  })

  test('status advises recover', async () => {
    await untilLeaderless('node1')
    const { stdout } = await site.run('status')
    expect(stdout).toContain('etcd-deploy recover')
    expect(stdout).not.toContain('--gone')
  })

  test('recover is refused until the user names the dead hosts', async () => {
    await expectEnd(
      site,
      ['recover', '--yes'],
      3,
      coded('gone-unconfirmed', 'node2', 'node3'),
      /found node1: revision 2, 1 key[^]*recover --gone node2,node3/,
    )
  })

  test('the new cluster has the keys of the survivor, a new ID and a higher revision', async () => {
    await expectEnd(
      site,
      recover,
      0,
      /source: node1: revision 2[^]*writes that node2, node3 acknowledged may be missing/,
    )
    expect(await readKeysOn('node1')).toEqual(['kept'])
    expect(nodesInFile(site)).toEqual(['node1'])
    expect(await hostOutput('node1', 'stat -c %i /var/lib/etcd/member.2*/snap/db')).toBe(inode)
    expect((await onHost('node1', 'timeout 10 etcdctl watch kept --rev 3')).stderr).toContain('has been compacted')
    const after = await readClusterStatus(site)
    expect(after).toMatchObject({ exitCode: 0, revision: 1_000_000_002 })
    expect(after.clusterId).not.toBe(before.clusterId)
  })

  test('a dead host is not removed by its name while it does not answer', async () => {
    await expectEnd(site, ['member remove', 'node2'], 1, /if the host no longer exists/)
  })

  test('status reports each host that returns', async () => {
    writer = await startRecorder({
      ...(await loadClientsAt(site, { node2: undefined, node3: undefined })),
      writers: 1,
      rate: 0.1,
    })
    // Beyond a partition, they cannot learn that their cluster was replaced.
    const show = await hideHosts(['node1'], '2380')
    await bootHost('node2')
    await expect
      .poll(async () => errorsOf(await readClusterStatus(site)), { timeout: 60_000, interval: 1000 })
      .toMatchObject([coded('gone-host-is-back', 'node2')])
    await bootHost('node3')
    await put('node3', 'split')
    await show()
    const status = await readClusterStatus(site)
    expect(status.exitCode).toBe(1)
    expect(errorsOf(status)).toMatchObject(lost.map(() => coded('gone-host-is-back', 'serves clients')))
  })

  test('up and recover report the hosts that have returned', async () => {
    await expectEnd(site, ['up'], 1, coded('gone-host-is-back'), /member remove node2[^]*member remove node3/)
    await expectEnd(site, recover, 3, coded('quorum-not-lost'), coded('gone-host-is-back'))
  })

  test('these hosts do not join if the user enters them in the inventory too early', async () => {
    const errors = errorsOf(await readClusterStatus(site))
    const recovered = readFileSync(site.file)
    onTestFinished(() => writeFileSync(site.file, recovered))
    site.edit({})
    const early = await readClusterStatus(site)
    expect(early).toMatchObject({ exitCode: 1, operation: null, members: [{ name: 'node1', role: 'leader' }] })
    expect(errorsOf(early)).toEqual(errors)
    await expectEnd(site, ['status', '--deep'], 1, /"code":"gone-host-is-back"/)
    await expectEnd(site, ['member add', ...lost, '--yes'], 3, /member remove node2/)
    await expectEnd(site, ['up'], 3, /member remove node2/)
  })

  test('member remove stops them and renames their data, and no client of the new cluster was harmed', async () => {
    await expectDone(site.run(['member remove', 'node2']))
    await expectDone(site.run(['member remove', labHost('node3').address]))
    for (const host of lost)
      expect(await hostOutput(host, 'pgrep -x etcd; ls /var/lib/etcd')).toMatch(/^member\.2\S+\n$/)
    expect((await openSiteStore(site)).records.ended).toEqual([])
    expectUnharmed(await writer.stop(), { longestGapMs: 5000 })
  })

  test('then they join as new members', async () => {
    site.edit({})
    await expectDone(site.run(['member add', ...lost, '--yes']))
    expect((await readClusterStatus(site)).exitCode).toBe(0)
  })
})

test('without intact data the newest backup is restored, and without hosts a copy of it', long, async () => {
  const pair: NodeName[] = ['node1', 'node2']
  const site = await deployClusterOn(pair, { backup: { every: '6h' } }, ['node3'])
  const file = join(site.folder, 'copy.db')
  await put('node1', 'saved')
  await expectDone(site.run('backup now'))
  await expectDone(site.run(['snapshot save', file]))
  await expectDone(site.run(['stop', '--yes']))
  await expectEnd(site, ['recover', '--yes'], 3, coded('quorum-can-return'), /etcd-deploy start/)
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
  expect(await readKeysOn('node2')).toEqual(['saved'])

  await loseHosts(pair)
  await expectEnd(site, ['recover'], 3, /enter new ones[^]*recover --gone node1,node2 --from FILE/)
  site.edit({ nodes: { node3: { address: labHost('node3').address } } })
  await expectEnd(site, ['recover'], 3, /no host has data[^]*recover --from FILE/)
  writeFileSync(`${file}.gz`, gzipSync(readFileSync(file)))
  await expectDone(site.run(['recover', '--gone', 'node1,node2', '--from', `${file}.gz`, '--yes']))
  expect(await readKeysOn('node3')).toEqual(['saved'])
})

function errorsOf({ warnings }: ClusterStatus) {
  return warnings.filter(({ isError }) => isError === true).map(({ code, message }) => ({ code, message }))
}
