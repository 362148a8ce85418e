import { afterAll, beforeAll, expect, test } from 'vitest'

import { hostOutput, labHost } from '../../lab/lab.ts'
import { long, three } from '../recovery/lost-quorum.ts'
import { hideHosts, untilLeaderless } from '../support/lost-hosts.ts'
import { newCluster } from '../support/new-cluster.ts'
import { expectEnd } from '../support/restores.ts'
import { expectDone } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { untilAllHealthy } from '../support/until-healthy.ts'

let site: Site

// Debian 13 has this release, whose database shows each member as it was added.
beforeAll(async () => void (site = await newCluster(three, { version: '3.5.16' })))
afterAll(() => site.remove())

test('a voter that was added by hand, and has run, is not called never started', long, async () => {
  await hostOutput(
    'node3',
    'systemctl stop etcd && rm -r /var/lib/etcd/member $(find /var/lib/etcd-deploy -name was-ready)',
  )
  const id = await hostOutput('node1', `etcdctl member list | sed -n 's/, started, node3,.*//p'`)
  await hostOutput('node1', `etcdctl member remove ${id.trim()}`)
  const add = `etcdctl member add node3 --peer-urls=https://${labHost('node3').address}:2380`
  await hostOutput('node1', `for _ in $(seq 20); do ${add} && exit; sleep 1; done; exit 1`)
  await hostOutput(
    'node3',
    `cp -p /etc/etcd/etcd.env /root/etcd.env && echo ETCD_INITIAL_CLUSTER_STATE=existing >>/etc/etcd/etcd.env &&
     systemctl start etcd && cp -p /root/etcd.env /etc/etcd/etcd.env`,
  )

  const showHosts = await hideHosts(['node2', 'node3'])
  try {
    await untilLeaderless('node1')
    await hostOutput('node1', 'systemctl stop etcd')
    const { code, stdout } = await site.run('status')
    expect(code).toBe(1)
    expect(stdout).not.toContain('voter-never-started')
  } finally {
    await showHosts()
    await hostOutput('node1', 'systemctl start etcd')
  }
})

test('a forced split between stopped members is found after a replacement', long, async () => {
  await untilAllHealthy('node1')
  await expectDone(site.run(['member replace', 'node2', '--yes']))
  await expectDone(site.run(['stop', '--yes']))
  await hostOutput(
    'node1',
    `set -e; echo ETCD_FORCE_NEW_CLUSTER=true >>/etc/etcd/etcd.env; systemctl start etcd; sed -i '$d' /etc/etcd/etcd.env
     systemctl stop etcd`,
  )
  await expectEnd(site.run('start'), 3, /2 separate clusters/)
})
