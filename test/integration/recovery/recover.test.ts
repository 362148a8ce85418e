import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { expect, onTestFinished, test } from 'vitest'
import type { ClusterStatus } from '../../../src/features/status/model.ts'
import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { startRecorder } from '../../instruments/recorder.ts'
import { cutPort, healPorts, hostOutput, killHost, labHost, labReset, onHost, type NodeName } from '../../lab/lab.ts'
import { bootHost } from '../support/boot-host.ts'
import { clientsAt } from '../support/cluster.ts'
import { hideHosts, nodesInFile, ownEtcdctl, untilLeaderless } from '../support/lost-hosts.ts'
import { newCluster } from '../support/new-cluster.ts'
import { eventText, expectDone, notesOf, problemText } from '../support/run-events.ts'
import type { Site, SiteOptions } from '../support/site.ts'
import { storeOf } from '../support/store.ts'
import { cases } from '../support/tier.ts'

const three: NodeName[] = ['node1', 'node2', 'node3']
const lost: NodeName[] = ['node2', 'node3']
const recover = ['recover', '--gone', 'node2,node3', '--yes']
const long = { timeout: 600_000 }
const database = '/var/lib/etcd/member/snap/db'

test('one survivor forms a new cluster, and the dead hosts are stopped when they return', long, async () => {
  const site = await clusterOn(three)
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
    /found node1: revision 2[^]*broken network[^]*recover --gone node2,node3/,
  )
  await expectEnd(
    site,
    recover,
    0,
    /source: node1: revision 2, 1 key[^]*writes that node2, node3 acknowledged may be missing/,
  )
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
    .poll(async () => errorsOf(await statusOf(site)), { timeout: 60_000 })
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
  expect((await storeOf(site)).ended).toEqual([])
  expectUnharmed(await writer.stop(), { longestGapMs: 5000 })
  site.edit({})
  await expectDone(site.run(['member add', ...lost, '--yes']))
  expect((await statusOf(site)).exitCode).toBe(0)
})

test(
  'of two survivors the higher revision wins, not the higher term, and a new host starts with them',
  long,
  async () => {
    const dead: NodeName[] = ['node3', 'node4', 'node5']
    const site = await clusterOn(['node1', 'node2', ...dead], { settings: { 'pre-vote': false } }, ['node6'])
    await put('node1', 'early')
    await cutPort('node1', 2380)
    await untilLeaderless('node1')
    await put('node2', 'late')
    await expect
      .poll(async () => (await termOf('node1')) - (await termOf('node2')), { timeout: 60_000 })
      .toBeGreaterThan(3)
    await hostOutput('node2', 'pkill -KILL -x etcd; systemctl stop etcd')
    await Promise.all(dead.map(killHost))
    await healPorts('node1')
    site.edit({ nodes: { ...site.inventory.nodes, node3: { address: labHost('node6').address } } })
    const command = ['recover', '--gone', dead.join(','), '--yes']
    const first = await site.run(command, { killAtStep: 'run' })
    expect(notesOf(first), eventText(first)).toMatch(
      /not used: node1: revision 2, 1 key\nsource: node2: revision \d, 2 keys/,
    )
    await expectEnd(site, ['up'], 3, /recover is unfinished/)
    // The run was killed when it had renamed only the newer data.
    await hostOutput('node2', 'mv /var/lib/etcd/member /var/lib/etcd/member.2020-01-01T000000Z')
    await expectEnd(site, ['recover', '--abort'], 3, /cannot be cancelled/)
    await expectDone(site.run(command))
    for (const host of ['node1', 'node2', 'node6'] as const) expect(await keysOn(host), host).toEqual(['early', 'late'])
    expect(nodesInFile(site)).toEqual(three)

    await bootHost('node3')
    const { address } = labHost('node3')
    await expectEnd(site, ['up'], 1, new RegExp(`rename its data: etcd-deploy member remove ${address}`))
    await expectEnd(site, ['member remove', address], 0, /old data is kept/)
    await expectEnd(site, ['member remove', labHost('node4').address], 0, /no longer recorded/)
    expect((await storeOf(site)).ended).toMatchObject([{ name: 'node5' }])
    expect(await statusOf(site)).toMatchObject({ exitCode: 0, quorum: { healthy: 3 } })
  },
)

test('a majority that serves beyond a broken network loses no write', long, async () => {
  const site = await clusterOn(three)
  const writer = await writerOn(site, ['node1'])
  const showSsh = await hideHosts(lost, '22')
  await expectEnd(site, recover, 3, /node1 sees a leader/)
  await cutPort('node1', 2380)
  await untilLeaderless('node1')
  await expectEnd(site, recover, 3, /not gone: it answers clients/)
  await cutPort('node1', 2379, 'out')
  await expectEnd(site, ['recover', '--gone', 'node2', '--yes'], 3, /node3 \S+ cannot be reached, but may still serve/)

  // The user is wrong, and the run is interrupted. The stopped survivor finds the leader when the next run starts it.
  const inventory = readFileSync(site.file, 'utf8')
  await site.run(recover, { killAtStep: 'run' })
  expect(nodesInFile(site)).toEqual(['node1'])
  await healPorts('node1')
  await cutPort('node1', 2379, 'out')
  await expectEnd(site, recover, 3, /apply its log[^]*node1 sees a leader/)
  await Promise.all([showSsh(), healPorts('node1')])
  await expectDone(site.run(['recover', '--abort', '--yes']))
  expect(readFileSync(site.file, 'utf8')).toBe(inventory)
  await expectDone(site.run('up'))
  writer.use(await clientsAt(site, {}))
  expectUnharmed(await writer.stop(), { failed: Infinity })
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

  await Promise.all(pair.map(killHost))
  await expectEnd(site, ['recover'], 3, /enter new ones[^]*recover --gone node1,node2 --from FILE/)
  site.edit({ nodes: { node3: { address: labHost('node3').address } } })
  await expectEnd(site, ['recover'], 3, /no host has data[^]*recover --gone node1,node2 .*--from FILE/)
  writeFileSync(`${file}.gz`, gzipSync(readFileSync(file)))
  await expectDone(site.run(['recover', '--gone', 'node1,node2', '--from', `${file}.gz`, '--yes']))
  expect(await keysOn('node3')).toEqual(['saved'])
})

const versions = cases(['3.6.16'], ['3.3.25', '3.4.23', '3.5.30', '3.7.3'])

for (const version of versions)
  test(`etcd ${version}: a crashed survivor applies its log first`, long, async () => {
    const site = await clusterOn(three, { version })
    await put('node1', 'early')
    await hostOutput('node1', `systemctl stop etcd && cp -a ${database} /root/db && systemctl start etcd`)
    await put('node1', 'logged')
    // etcd writes to its log that an entry is committed only together with the next entry.
    await put('node1', 'next')
    await hideHosts(lost)
    await hostOutput('node1', `pkill -KILL -x etcd; systemctl stop etcd; cp -a /root/db ${database}`)
    await expectEnd(site, recover, 0, version < '3.5' ? /cannot raise the revision/ : /may be missing"/)
    expect(await keysOn('node1')).toEqual(expect.arrayContaining(['early', 'logged']))
    expect(await statusOf(site)).toMatchObject({ quorum: { voters: 1, healthy: 1 } })
  })

async function clusterOn(hosts: NodeName[], options: Partial<SiteOptions> = {}, spare: NodeName[] = []): Promise<Site> {
  onTestFinished(async () => void (await labReset([...hosts, ...spare])), 120_000)
  if (spare.length > 0) await labReset(spare)
  return newCluster(hosts, options)
}

async function writerOn(site: Site, without: NodeName[]) {
  const clients = await clientsAt(site, Object.fromEntries(without.map((host) => [host, undefined])))
  const writer = await startRecorder({ ...clients, writers: 1, rate: 0.1 })
  onTestFinished(() => writer.abandon())
  return writer
}

async function expectEnd(site: Site, command: string[], code: number, text: RegExp): Promise<void> {
  const run = await site.run(command)
  expect(run.code, problemText(run)).toBe(code)
  expect(eventText(run)).toMatch(text)
}

/** Waits for a leader first, so that the key is written only once. */
async function put(host: NodeName, key: string): Promise<void> {
  await expect.poll(async () => (await onHost(host, `${ownEtcdctl} get any`)).code, { timeout: 60_000 }).toBe(0)
  await hostOutput(host, `${ownEtcdctl} put ${key} yes`)
}

async function keysOn(host: NodeName): Promise<string[]> {
  return (await hostOutput(host, `${ownEtcdctl} get '' --prefix --keys-only`)).trim().split(/\s+/)
}

/** The status of a member has only the term of the last applied entry. */
async function termOf(host: NodeName): Promise<number> {
  return Number(
    await hostOutput(
      host,
      "journalctl -u etcd -o cat | grep -oE 'became [a-z]+ at term [0-9]+' | tail -n 1 | tr -dc 0-9",
    ),
  )
}

async function statusOf(site: Site): Promise<ClusterStatus> {
  return JSON.parse((await site.run('status')).stdout) as ClusterStatus
}

function errorsOf({ warnings }: ClusterStatus): string[] {
  return warnings.filter(({ isError }) => isError === true).map(({ message }) => message)
}
