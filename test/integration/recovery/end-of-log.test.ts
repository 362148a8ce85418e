import { join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import { hostOutput, labReset, type NodeName } from '../../lab/lab.ts'
import { labRelease, newestRelease, usualRelease } from '../../lab/releases/versions.ts'
import { makeLeader } from '../support/cluster.ts'
import { ownEtcdctl, untilLeaderless } from '../support/lost-hosts.ts'
import { eventText, expectDone, notesOf } from '../support/run-events.ts'
import { cases, isReleaseRun } from '../support/tier.ts'
import { database, deployClusterOn, long, loseHosts, lost, put, readKeysOn, recover, three } from './lost-quorum.ts'

const others: NodeName[] = ['node2', 'node3', 'node4']
const crash = 'systemctl kill -s KILL etcd; systemctl stop etcd'

test.for(
  cases<[string, '10s' | '5m']>(
    [
      [usualRelease, '10s'],
      [usualRelease, '5m'],
    ],
    [labRelease['3.4'], labRelease['3.5'], newestRelease].map((version) => [version, '5m']),
  ),
)(
  'etcd %s with batches of %s and a quiet log: a crashed follower loses no write',
  long,
  async ([version, interval]) => {
    const settings = { 'backend-batch-interval': interval, 'log-level': 'error' } as const
    const site = await deployClusterOn(three, { version, settings })
    await makeLeader('node2')
    // From now on, each acknowledged write is in the log of node1. It does not store that the last one is committed.
    await loseHosts(['node3'])
    const writes = `for key in $(seq 100 130); do ${ownEtcdctl} put $key yes >/dev/null && echo $key; done`
    const acknowledged = (await hostOutput('node2', writes)).trim().split('\n')
    await Promise.all([hostOutput('node1', crash), loseHosts(['node2'])])

    const beganMs = Date.now()
    await expectDone(site.run(recover))
    // The time for a start is five minutes.
    expect(Date.now() - beganMs).toBeLessThan(120_000)
    expect(await readKeysOn('node1')).toEqual(acknowledged)
  },
)

if (!isReleaseRun)
  test('the writes of a leader that was cut off do not win, and do not survive --abort', long, async () => {
    onTestFinished(async () => void (await labReset(['node4'])), 120_000)
    const site = await deployClusterOn(['node1', ...others], { settings: { 'election-timeout': '5000ms' } })
    await put('node1', 'early')
    await makeLeader('node1')
    const onOthers = (command: string) => Promise.all(others.map((host) => hostOutput(host, command)))
    await onOthers(crash)
    // It takes writes into its log until the election timeout has passed.
    const writes = `seq 6 | xargs -P 6 -I N ${ownEtcdctl} --command-timeout 4s put unanswered-N yes || :`
    await hostOutput('node1', `${writes}; ${crash}`)
    await onOthers('systemctl start --no-block etcd')
    await put('node2', 'late')
    const showHosts = await loseHosts(['node3', 'node4'])
    await untilLeaderless('node2')

    const command = ['recover', '--gone', 'node3,node4', '--yes']
    const first = await site.run(command, { killAtStep: 'run' })
    expect(notesOf(first), eventText(first)).toMatch(/not used: node1: revision [4-8]\nsource: node2: revision 3\n/)
    expect(await hostOutput('node1', 'ls /var/lib/etcd/member/snap')).not.toMatch(/tmp/)
    await showHosts()
    await expectDone(site.run(['recover', '--abort', '--yes']))
    await expectDone(site.run('up'))
    expect(await readKeysOn('node1')).toEqual(['early', 'late'])
  })

if (!isReleaseRun)
  test("an unanswered lease raises no doubt about a leader's writes that a backup has too", long, async () => {
    const site = await deployClusterOn(three, { settings: { 'election-timeout': '5000ms' } })
    await put('node1', 'early')
    await makeLeader('node1')
    // The job saves from another member.
    await expectDone(site.run(['backup now', '--on', 'node1']))
    await Promise.all(lost.map((host) => hostOutput(host, crash)))
    await hostOutput('node1', `${ownEtcdctl} --command-timeout 2s lease grant 600 || :`)
    await loseHosts(lost)
    await untilLeaderless('node1')

    const recovered = await site.run(recover)
    expect(recovered.code, eventText(recovered)).toBe(0)
    expect(notesOf(recovered)).toMatch(/^source: node1: revision 2\b.*\nnot used: backup .*: revision 2\b/m)
    expect(await readKeysOn('node1')).toEqual(['early'])
  })

if (!isReleaseRun)
  test('a restore keeps a user that only the log of a crashed member has', long, async () => {
    const site = await deployClusterOn(['node1'])
    const file = join(site.folder, 'old.db')
    await expectDone(site.run(['snapshot save', file]))
    site.edit({ auth: {} })
    await expectDone(site.run(['auth enable', '--yes', '--allow-downtime']))
    await hostOutput('node1', `systemctl stop etcd && cp -a ${database} /root/db && systemctl start etcd`)
    // etcd stores a user at once, so the crash before that is imitated.
    await hostOutput('node1', `etcdctl user add newcomer --no-password && { ${crash}; cp -a /root/db ${database}; }`)
    await expectDone(site.run(['snapshot restore', '--replace', file, '--yes']))
    expect(await hostOutput('node1', 'etcdctl user list')).toMatch(/^newcomer$/m)
  })
