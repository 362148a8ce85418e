import { statSync } from 'node:fs'

import { expect, onTestFinished, test } from 'vitest'

import { snapshotStatus } from '#etcd/snapshot/snapshot-status.ts'
import { hostOutput, labReset, type NodeName } from '../../lab/lab.ts'
import { postponeTimer } from '../support/backups.ts'
import { expectEqualVoters, makeLarge } from '../support/large-database.ts'
import { ownEtcdctl, untilLeaderless } from '../support/lost-hosts.ts'
import { advised, readDataOn, expectEnd } from '../support/restores.ts'
import { expectDone, notesOf } from '../support/run-events.ts'
import { untilUnlocked } from '../support/until-unlocked.ts'
import { deployClusterOn, database, loseHosts, lost, put, recover, three } from './lost-quorum.ts'

const serves = 'the cluster serves'
const long = { timeout: 800_000 }

test('a large backup and a large survivor stay on the hosts, and a large file is uploaded once', long, async () => {
  const site = await deployClusterOn(three, { backup: { every: '6h' } })
  await makeLarge(site)
  await postponeTimer()
  await expectDone(site.run('backup now'))
  await put('node1', 'later')

  const replace = ['snapshot restore', '--replace', '--latest', '--yes']
  let traffic = await countSshTraffic(three)
  await expectEnd(site.run(['snapshot test', '--latest']), 0, /compared all keys/)
  expect(notesOf(await site.run(replace, { killAfter: serves }))).toContain(serves)
  expect(await traffic()).toBeLessThan(5e6)
  const restored = await expectEnd(site.run(replace), 0, /survives a failure again[^]*to undo the restore/)
  expect(await readDataOn('node3')).toMatchObject({ keys: 36 })
  await expectEqualVoters(three)

  // The old data was fetched in the end.
  const [, undo = ''] = /snapshot saved: (\S+);/.exec(notesOf(restored)) ?? []
  traffic = await countSshTraffic(three)
  await expectEnd(site.run(['snapshot restore', '--replace', undo, '--yes', '--no-snapshot']), 0, /compared all keys/)
  expect(await traffic()).toBeLessThan(1.3 * statSync(undo).size)
  expect(await hostOutput('node2', 'etcdctl get later --print-value-only')).toBe('yes\n')
  for (const host of three) expect(await hostOutput(host, 'ls /var/lib/etcd')).not.toMatch(/upload|restoring/)
  await expectDone(site.run('plan'))

  await loseHosts(lost)
  await untilLeaderless('node1')
  traffic = await countSshTraffic(['node1'])
  expect(notesOf(await site.run(recover, { killAfter: serves }))).toMatch(
    /found node1: revision \d{10}, 37 keys\n[^]*source: node1: revision \d{10}\n[^]*the cluster serves/,
  )
  expect(await traffic()).toBeLessThan(5e6)
  const recovered = await expectEnd(site.run(recover), 0, /survives no failure/)
  const [, copy = ''] = /snapshot saved: (\S+)/.exec(notesOf(recovered)) ?? []
  expect(await snapshotStatus(copy)).toMatchObject({ isProven: true, totalKeys: 37 })
  expect(await readDataOn('node1')).toMatchObject({ keys: 37 })
})

test('large survivors are compared on their hosts, and the second is a source if the first dies', long, async () => {
  onTestFinished(async () => void (await labReset(['node4'])), 120_000)
  const site = await deployClusterOn([...three, 'node4'])
  await makeLarge(site)
  await hostOutput('node1', `${ownEtcdctl} put marked the-right-value`)
  await expect.poll(async () => (await readDataOn('node2')).keys).toBe(37)
  // Only node1 compacts the last revision, so etcd's own hashes of the two survivors cannot be compared.
  await hostOutput('node2', 'systemctl stop etcd')
  await hostOutput(
    'node1',
    `for try in 1 2 3 4 5; do
       ${ownEtcdctl} compact --physical "$(${ownEtcdctl} get marked -w fields | sed -n 's/^"Revision" : //p')" && exit
       sleep 1
     done; exit 1`,
  )
  await loseHosts(['node3', 'node4'])
  await untilLeaderless('node1')
  const overwrite = (from: string, to: string): Promise<string> =>
    hostOutput(
      'node2',
      `systemctl stop etcd
       for at in $(grep -abo ${from} ${database} | cut -d: -f1); do printf ${to} | dd of=${database} bs=1 seek=$at conv=notrunc; done`,
    )
  await overwrite('the-right-value', 'the-wrong-value')
  const command = ['recover', '--gone', 'node3,node4', '--yes']
  await expectEnd(site.run(command), 3, /node1 and node2 have different keys or values at the same revision/)
  await overwrite('the-wrong-value', 'the-right-value')

  // The first member dies while the second receives the data, and has an empty database until then.
  const killed = await site.run(command, { killAfter: '"change-end".*add node2 to the cluster' })
  expect(JSON.stringify(killed)).not.toContain('the survivors may differ')
  await hostOutput('node1', 'tc qdisc add dev eth0 root tbf rate 1mbit burst 32kb latency 400ms')
  await untilUnlocked(['node2'])
  await hostOutput('node2', 'systemctl start --no-block etcd')
  await expect
    .poll(() => hostOutput('node2', 'ls /var/lib/etcd/member/snap || :'), { timeout: 60_000 })
    .toContain('tmp')
  await loseHosts(['node1'])
  await hostOutput('node1', 'tc qdisc del dev eth0 root')
  const refused = await expectEnd(site.run(command), 3, /restored-member-lost/)
  const listed = await expectEnd(
    site.run([...advised(refused, /^recover/), '--yes']),
    3,
    /node2 has not received the data[^]*renamed data of node2/,
  )
  await expectDone(site.run([...advised(listed, /--from node2/), '--yes']))
  expect(await hostOutput('node2', 'etcdctl get marked --print-value-only')).toBe('the-right-value\n')
  await expectEqualVoters(['node2'])
  await expectDone(site.run('plan'))
})

/** Returns a function that reads how many bytes have passed SSH since. */
async function countSshTraffic(hosts: readonly NodeName[]): Promise<() => Promise<number>> {
  const rules = ['INPUT -p tcp --dport 22', 'OUTPUT -p tcp --sport 22']
  const add = rules.map((rule) => `iptables -w -D ${rule} 2>/dev/null; iptables -w -I ${rule}`).join('\n')
  await Promise.all(hosts.map((host) => hostOutput(host, add)))
  return async () => {
    const lists = await Promise.all(hosts.map((host) => hostOutput(host, 'iptables -w -nvxL')))
    const counts = [...lists.join('').matchAll(/^ *\d+ +(\d+) .* [ds]pt:22$/gm)].map(([, bytes]) => Number(bytes))
    expect(counts).toHaveLength(2 * hosts.length)
    return counts.reduce((sum, bytes) => sum + bytes)
  }
}
