import { readFileSync } from 'node:fs'

import { expect, onTestFinished, test } from 'vitest'

import { coded } from '../../facts.ts'
import { expectUnharmed } from '../../instruments/expect-unharmed.ts'
import { cutPort, healPorts, hostOutput, labHost, labReset, type NodeName } from '../../lab/lab.ts'
import { labRelease, newestRelease } from '../../lab/releases/versions.ts'
import { loadClientsAt } from '../support/cluster.ts'
import { hideHosts, nodesInFile, untilLeaderless } from '../support/lost-hosts.ts'
import { eventText, expectDone, notesOf } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { openSiteStore } from '../support/store.ts'
import { cases, isReleaseRun } from '../support/tier.ts'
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
  startWriterOn,
} from './lost-quorum.ts'

if (!isReleaseRun)
  test(
    'of two survivors the higher revision wins, not the higher term, and a new host starts with them',
    long,
    async () => {
      const dead: NodeName[] = ['node3', 'node4', 'node5']
      onTestFinished(async () => void (await labReset(['node4', 'node5', 'node6'])), 120_000)
      const site = await deployClusterOn(['node1', 'node2', ...dead], { settings: { 'pre-vote': false } }, ['node6'])
      await put('node1', 'early')
      await cutPort('node1', 2380)
      await untilLeaderless('node1')
      await put('node2', 'late')
      await expect
        .poll(async () => (await termOf('node1')) - (await termOf('node2')), { timeout: 60_000 })
        .toBeGreaterThan(3)
      await hostOutput('node2', 'systemctl kill -s KILL etcd; systemctl stop etcd')
      const [showNode3] = await Promise.all([loseHosts(['node3']), loseHosts(['node4', 'node5'])])
      await healPorts('node1')
      site.edit({ nodes: { ...site.inventory.nodes, node3: { address: labHost('node6').address } } })
      const command = ['recover', '--gone', dead.join(','), '--yes']
      const first = await site.run(command, { killAtStep: 'run' })
      expect(notesOf(first), eventText(first)).toMatch(/not used: node1: revision 2\nsource: node2: revision \d\n/)
      await expectEnd(site, ['up'], 3, coded('operation-unfinished', 'recover'))
      // The run was killed when it had renamed only the newer data.
      await hostOutput('node2', 'mv /var/lib/etcd/member /var/lib/etcd/member.2020-01-01T000000Z')
      await expectEnd(site, ['recover', '--abort'], 3, coded('cannot-cancel'))
      await expectDone(site.run(command))
      for (const host of ['node1', 'node2', 'node6'] as const)
        expect(await readKeysOn(host), host).toEqual(['early', 'late'])
      expect(nodesInFile(site)).toEqual(three)

      await showNode3()
      await hostOutput('node3', 'systemctl start --no-block etcd')
      const { address } = labHost('node3')
      await expectEnd(site, ['up'], 1, new RegExp(`rename its data: etcd-deploy member remove ${address}`))
      await expectEnd(site, ['member remove', address], 0, /old data is kept/)
      await expectEnd(site, ['member remove', labHost('node4').address], 0, /no longer recorded/)
      expect((await openSiteStore(site)).records.ended).toMatchObject([{ name: 'node5' }])
      expect(await readClusterStatus(site)).toMatchObject({ exitCode: 0, quorum: { healthy: 3 } })
    },
  )

if (!isReleaseRun)
  test(
    'a majority that serves beyond a broken network loses no write, and a crashed survivor applies its log first',
    long,
    async () => {
      const site = await deployClusterOn(three)
      const writer = await startWriterOn(site, ['node1'])
      const showSsh = await hideHosts(lost, '22')
      await expectEnd(site, recover, 3, coded('quorum-not-lost', 'node1'))
      await cutPort('node1', 2380)
      await untilLeaderless('node1')
      await expectEnd(site, recover, 3, /not gone: it answers clients/)
      await cutPort('node1', 2379, 'out')
      await expectEnd(site, ['recover', '--gone', 'node2', '--yes'], 3, coded('gone-unconfirmed', 'node3'))

      // The user is wrong, and the run is interrupted. The stopped survivor finds the leader when the next run starts it.
      const inventory = readFileSync(site.file, 'utf8')
      await site.run(recover, { killAtStep: 'run' })
      expect(nodesInFile(site)).toEqual(['node1'])
      await healPorts('node1')
      await cutPort('node1', 2379, 'out')
      await expectEnd(site, recover, 3, /look for a leader/, coded('quorum-not-lost', 'node1'))
      await Promise.all([showSsh(), healPorts('node1')])
      await expectDone(site.run(['recover', '--abort', '--yes']))
      expect(readFileSync(site.file, 'utf8')).toBe(inventory)
      await expectDone(site.run('up'))
      writer.use(await loadClientsAt(site, {}))
      expectUnharmed(await writer.stop(), { failed: Infinity })

      await expectLogApplied(site)
    },
  )

if (!isReleaseRun)
  test('survivors with different values are noticed, also if only one of them has compacted', long, async () => {
    onTestFinished(async () => void (await labReset(['node4'])), 120_000)
    const site = await deployClusterOn([...three, 'node4'])
    await hostOutput('node1', 'etcdctl put marked first && etcdctl put marked the-right-value')
    await expect.poll(() => hostOutput('node2', `grep -c the-right-value ${database} || :`)).not.toBe('0\n')
    await hostOutput(
      'node2',
      `systemctl stop etcd
       for at in $(grep -abo the-right-value ${database} | cut -d: -f1); do
         printf the-wrong-value | dd of=${database} bs=1 seek=$at conv=notrunc
       done`,
    )
    await expect.poll(() => hostOutput('node1', 'etcdctl compact --physical 3 || :'), { timeout: 60_000 }).toMatch(/3/)
    await loseHosts(['node3', 'node4'])
    await untilLeaderless('node1')
    const command = ['recover', '--gone', 'node3,node4', '--yes']
    await expectEnd(site, command, 3, /node1 and node2 have different keys or values at the same revision/)
    await expectDone(site.run([...command, '--from', 'node1']))
    expect(await hostOutput('node2', 'etcdctl get marked --print-value-only')).toBe('the-right-value\n')
  })

test.for(cases([], [labRelease['3.3'], labRelease['3.4'], '3.5.30', newestRelease]))(
  'etcd %s: a crashed survivor applies its log first',
  long,
  async (version) => {
    await expectLogApplied(await deployClusterOn(three, { version }))
  },
)

async function expectLogApplied(site: Site): Promise<void> {
  await put('node1', 'early')
  await hostOutput('node1', `systemctl stop etcd && cp -a ${database} /root/db && systemctl start etcd`)
  await put('node1', 'logged')
  await hideHosts(lost)
  await hostOutput('node1', `systemctl kill -s KILL etcd; systemctl stop etcd; cp -a /root/db ${database}`)
  await expectEnd(site, recover, 0, site.inventory.version < '3.5' ? /cannot raise the revision/ : /may be missing"/)
  expect(await readKeysOn('node1')).toEqual(expect.arrayContaining(['early', 'logged']))
  expect(await readClusterStatus(site)).toMatchObject({ quorum: { voters: 1, healthy: 1 } })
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
