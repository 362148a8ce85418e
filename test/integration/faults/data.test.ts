import { beforeAll, expect, test } from 'vitest'

import { hostOutput, labReset } from '../../lab/lab.ts'
import { expectRepaired } from '../support/expect-repaired.ts'
import { footprint } from '../support/footprint.ts'
import { expectReported, expectDone } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'

/** There are two clusters of one member each. The first one gets the data of the second. */
let site: Site

beforeAll(async () => {
  await labReset(['node1', 'node2'])
  site = await newSite({ nodes: ['node1'] })
  const other = await newSite({ nodes: ['node2'] })
  await Promise.all([site, other].map((each) => expectDone(each.run('up'))))
  other.remove()
  return () => site.remove()
})

test('up reports data of another cluster and does not touch it; the member starts again with its own data', async () => {
  await hostOutput('node1', 'etcdctl put kept through-it-all')
  await hostOutput('node1', 'systemctl stop etcd; mv /var/lib/etcd/member /var/lib/etcd.kept')
  const archive = await hostOutput('node2', 'systemctl stop etcd; tar -C /var/lib/etcd -czf - member | base64')
  await hostOutput('node1', 'base64 -d | tar -C /var/lib/etcd -xzpf - && systemctl start --no-block etcd', archive)
  await hostOutput('node1', 'timeout 30 sh -c "until pidof etcd && etcdctl member list; do sleep 0.2; done"')
  const before = await footprint('node1')
  const run = await site.run('up')
  expect(run.code, run.stdout).toBe(3)
  expect(await footprint('node1')).toBe(before)
  expectReported('data of another cluster', run)
  const back = 'systemctl stop etcd; rm -rf /var/lib/etcd/member; mv /var/lib/etcd.kept /var/lib/etcd/member'
  await hostOutput('node1', back)
  await expectRepaired(site)
  expect(await hostOutput('node1', 'etcdctl get kept')).toBe('kept\nthrough-it-all\n')
})
