import { join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import type { BackupsJson } from '#features/backups/list.ts'
import type { ClusterStatus } from '#features/status/model.ts'
import { coded } from '../../facts.ts'
import { hostOutput, labReset, type NodeName } from '../../lab/lab.ts'
import { hideHosts, nodesInFile, ownEtcdctl } from '../support/lost-hosts.ts'
import { newCluster } from '../support/new-cluster.ts'
import {
  advised,
  readDataOn,
  expectEnd,
  expectRefused,
  killAfter,
  putKeys,
  readHostStates,
} from '../support/restores.ts'
import { expectDone, notesOf } from '../support/run-events.ts'
import { openSiteStore } from '../support/store.ts'
import { untilUnlocked } from '../support/until-unlocked.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const long = { timeout: 400_000 }

test('one command brings back 100 deleted keys from a backup', long, async () => {
  const site = await newCluster(hosts, { backup: { every: '6h' } })
  onTestFinished(() => site.remove())
  await putKeys('node1')
  await expectDone(site.run('backup now'))
  const { name } = (JSON.parse((await site.run('backup list')).stdout) as BackupsJson).backups[0]!
  await hostOutput('node1', 'etcdctl del --prefix app/ && etcdctl put later yes && etcdctl put kept/1 changed')

  const plain = await expectRefused(hosts, () => site.run(['snapshot restore', name]), 3, coded('cluster-exists'))
  const replace = advised(plain, /--replace/)
  expect(replace).toEqual(['snapshot restore', '--replace', name])
  const loss =
    /since \S+ \((less than a|\d+) minutes? ago\)[^]*revision 8 with 21 keys to revision 5 with 120 keys[^]*keys that are lost: 1, that get an older value: 1, that come back: 100/
  await expectRefused(hosts, () => site.run(replace), 3, loss)

  const before = await readHostStates(hosts)
  await site.run([...replace, '--yes'], { killAtStep: 'run' })
  const { operation } = JSON.parse((await site.run('status')).stdout) as ClusterStatus
  expect(operation).toMatchObject({ name: 'snapshot restore --replace', abort: expect.stringContaining('--abort') })
  const blocked = await expectEnd(site.run('up'), 3, coded('operation-unfinished', 'snapshot restore --replace'))
  await expectDone(site.run(advised(blocked, /--abort/)))
  expect(await readHostStates(hosts)).toEqual(before)

  const done = await expectEnd(site.run([...replace, '--yes']), 0, /the old data is kept/)
  for (const host of hosts) expect(await readDataOn(host)).toEqual({ revision: 1_000_000_008, keys: 120 })
  expect(await hostOutput('node1', 'etcdctl lease list; systemctl is-active etcd-backup.timer')).toMatch(
    /^found 1 leases\n.*\nactive\n$/,
  )

  // The printed command undoes the restore, and the revision rises again.
  const [, undo = ''] = /to undo the restore: etcd-deploy snapshot restore (.*) -i /.exec(notesOf(done)) ?? []
  await hostOutput('node1', 'etcdctl put seen yes')
  await expectDone(site.run(['snapshot restore', ...undo.split(' '), '--yes', '--no-snapshot']))
  expect(await readDataOn('node2')).toEqual({ revision: 2_000_000_009, keys: 21 })
  await expectDone(site.run('plan'))
})

test('a restore continues without hosts that are dead, or die meanwhile', long, async () => {
  const all: NodeName[] = [...hosts, 'node4']
  onTestFinished(async () => void (await labReset(['node4'])), 120_000)
  const site = await newCluster(all)
  const file = join(site.folder, 'saved.db')
  await putKeys('node1')
  await expectDone(site.run(['snapshot save', file]))
  const command = ['snapshot restore', '--replace', file, '--yes']
  await hideHosts(['node4'], '22,2379')
  await expectEnd(site.run([...command, '--gone', 'node4']), 3, /not gone: the other members are connected to it/)
  await hostOutput('node4', 'systemctl stop etcd')
  const dead = await expectRefused(hosts, () => site.run(command), 3, coded('gone-unconfirmed', 'node4'))
  const [, ...words] = [...advised(dead, /--gone node4/), '--yes']
  await killAfter(site, ['snapshot', 'restore', ...words], 'start the member')
  await expectEnd(site.run(['snapshot restore', '--abort']), 3, coded('cannot-cancel'))

  // The new cluster accepts a write before it loses a host.
  await hostOutput('node1', `${ownEtcdctl} --command-timeout=30s put meanwhile yes`)
  await hostOutput('node3', 'systemctl stop etcd')
  const showNode3 = await hideHosts(['node3'])
  const died = await expectEnd(site.run(['snapshot restore', ...words]), 3, coded('gone-unconfirmed', 'node3'))
  const again = advised(died, /--gone node3,node4/)
  // After an interruption, a boot starts the members again, and they accept another write.
  await site.run(again, { killAtStep: 'run' })
  await untilUnlocked(['node1', 'node2'])
  await Promise.all((['node1', 'node2'] as const).map((host) => hostOutput(host, 'systemctl start etcd')))
  await hostOutput('node1', `${ownEtcdctl} --command-timeout=30s put meanwhile again`)
  await expectEnd(site.run(again), 0, /formed again without its dead hosts/)
  expect(nodesInFile(site)).toEqual(['node1', 'node2'])
  expect(await readDataOn('node2')).toEqual({ revision: 2_000_000_007, keys: 121 })
  await showNode3()
  await expectEnd(site.run(['member remove', 'node3']), 0, /old data is kept/)
  expect((await openSiteStore(site)).records.ended).toMatchObject([{ name: 'node4', gone: true }])

  await hideHosts(['node2'])
  await hostOutput('node2', 'systemctl stop etcd')
  const down = await expectEnd(site.run(['down', '--yes']), 1, /snapshot restore --replace FILE --gone node2/)
  await expectDone(site.run([...advised(down, /--without/), '--yes']))
  const without = await expectRefused(['node1'], () => site.run(['snapshot restore', file]), 3, /restore without it/)
  await expectDone(site.run(advised(without, /--gone node2/)))
  expect(await readDataOn('node1')).toEqual({ revision: 3_000_000_007, keys: 120 })
})
