import { join } from 'node:path'

import { afterAll, beforeAll, expect, test } from 'vitest'

import type { Run } from '../../instruments/run-cli.ts'
import { hostOutput, type NodeName } from '../../lab/lab.ts'
import { untilLeaderless } from '../support/lost-hosts.ts'
import { newCluster } from '../support/new-cluster.ts'
import { expectEnd, expectRefused } from '../support/restores.ts'
import { expectDone, problemsOf } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { long, loseHosts, lost, readKeysOn, recover } from './lost-quorum.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const member = '/var/lib/etcd/member'
let site: Site
let file: string

const restore = (): Promise<Run> => site.run(['snapshot restore', '--replace', file, '--yes', '--no-snapshot'])
const refusedHosts = (run: Run): unknown[] =>
  problemsOf(run).flatMap(({ code, host }) => (code === 'mount-in-data' ? [host] : []))

/** Moves the files at `path` to another directory, and mounts that one in their place. */
const mountAt = (path: string): string =>
  `set -e; systemctl stop etcd; cp -a ${path} /srv/disk; rm -r ${path}/*; mount --bind /srv/disk ${path}; systemctl start etcd`

beforeAll(async () => {
  site = await newCluster(hosts, { backup: false })
  file = join(site.folder, 'saved.db')
  await hostOutput('node1', 'etcdctl put saved yes')
  await expectDone(site.run(['snapshot save', file]))
  await hostOutput('node1', 'etcdctl put later yes')
}, long.timeout)
afterAll(() => site.remove())

test('no command renames data with a mount in it, and the advice removes the mount', long, async () => {
  await hostOutput('node1', mountAt('/var/lib/etcd'))
  await hostOutput('node2', mountAt(member))
  await hostOutput('node3', `${mountAt(`${member}/wal`)}; echo '/srv/disk ${member}/wal none bind' >>/etc/fstab`)

  const refused = await expectRefused(hosts, restore, 3)
  expect(refusedHosts(refused)).toEqual(['node2', 'node3'])
  for (const [words, expected] of [
    [
      ['down', '--yes'],
      ['node2', 'node3'],
    ],
    [
      ['down', '--purge', '--yes'],
      ['node2', 'node3'],
    ],
    [['member replace', 'node2', '--yes'], ['node2']],
    [['member remove', 'node3', '--yes'], ['node3']],
  ] satisfies [string[], NodeName[]][])
    expect(refusedHosts(await expectRefused(hosts, () => site.run(words), 3)), words.join(' ')).toEqual(expected)

  for (const { host, next = [] } of problemsOf(refused).filter(({ code }) => code === 'mount-in-data'))
    await hostOutput(host as NodeName, `${next[0]?.split(`as root on ${host}: `)[1]} && systemctl start etcd`)
  expect(await readKeysOn('node3')).toEqual(['later', 'saved'])
})

test('a mount that returns at the next boot is refused, and one at the data directory is not', long, async () => {
  const unit = '/etc/systemd/system/var-lib-etcd-member.mount'
  await hostOutput('node2', `printf '[Mount]\\nWhat=/srv/disk\\nWhere=${member}\\nOptions=bind\\n' >${unit}`)
  expect(refusedHosts(await expectEnd(restore(), 3))).toEqual(['node2', 'node3'])

  await hostOutput('node2', `rm ${unit}`)
  await hostOutput('node3', "sed -i '/member/d' /etc/fstab")
  await expectDone(restore())
  expect(await readKeysOn('node1')).toEqual(['saved'])
})

test('recover refuses before it stops the survivor', long, async () => {
  await hostOutput('node1', `mount --bind ${member}/wal ${member}/wal`)
  await loseHosts(lost)
  await untilLeaderless('node1')
  expect(refusedHosts(await expectRefused(['node1'], () => site.run(recover), 3))).toEqual(['node1'])
})
