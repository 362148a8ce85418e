import { writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { afterAll, beforeAll, expect, test } from 'vitest'

import { hostOutput, type NodeName } from '../../lab/lab.ts'
import { long, three } from '../recovery/lost-quorum.ts'
import { ownEtcdctl } from '../support/lost-hosts.ts'
import { newCluster } from '../support/new-cluster.ts'
import { expectEnd } from '../support/restores.ts'
import { expectDone } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { expectRepair, follow, restoreAsRoot, restoreByHand } from './repair.ts'

let site: Site

beforeAll(async () => void (site = await newCluster(three)))
afterAll(() => site.remove())

test('a member that was restored by hand is named, stopped and replaced, and its snapshot stays', long, async () => {
  await restoreByHand('node3')
  const sides = [['node1', 'node2'], ['node3']].map((hosts) => ({ hosts, takesWrites: true }))
  expect(JSON.parse((await site.run('status')).stdout)).toMatchObject({ exitCode: 1, sides })
  const { stdout } = await site.run(['status', '--deep'])
  const links = [
    { to: 'node2', up: true },
    { to: 'node3', up: false },
  ]
  expect(JSON.parse(stdout)).toMatchObject({ exitCode: 1, sides, members: [{ links }, {}, { links: null }] })
  expect(stdout).not.toContain('does not answer')
  await expectEnd(site.run(['member replace', 'node3']), 3, /lack the writes that only node3 took/)
  await follow(site, /^stop --on node3/)
  await expectEnd(site.run('start'), 3, /2 separate clusters/)
  const repair = await expectRepair(site, /^member replace node3/, ['node1', 'node2'])
  expect(repair.stdout).toMatch(/they are missing now.*emergencies\.md/)
  expect(await hostOutput('node3', 'ls /var/lib/etcd')).toMatch(/^backup\.db\nmember\nmember\.\d{4}\S+\n$/)
})

test('keys restore rescues the write that only the replaced member took', long, async () => {
  const file = join(site.folder, 'node3.db')
  writeFileSync(file, await hostOutput('node3', 'base64 /var/lib/etcd/member.*/snap/db'), 'base64')
  const source = ['only-on', '--from', file, '--skip-hash-check']
  expect((await site.run(['keys diff', ...source])).code).toBe(4)
  await expectDone(site.run(['keys restore', ...source, '--yes']))
  expect(await hostOutput('node1', 'etcdctl del only-on-node3 --prev-kv')).toBe('1\nonly-on-node3\nyes\n')
})

test('recover keeps the data of the restored member instead', long, async () => {
  await restoreByHand('node2')
  await expectRepair(site, /^recover --from node2/, ['node2'])
  expect(await hostOutput('node1', 'etcdctl get only-on --prefix --keys-only')).toBe('only-on-node2\n\n')
})

test('recover gives all hosts the data of a member that was started with --force-new-cluster', long, async () => {
  await forceNewCluster('node3')
  await expectRepair(site, /^recover --from node3/, ['node3'])
})

test('status recommends to replace a member that was restored as root and never started', long, async () => {
  await restoreAsRoot('node3')
  const { stdout, stderr } = await site.run('status')
  expect(stdout).toMatch(/belongs to root.*"recommended: [^"]*member replace node3/)
  expect(stdout + stderr).not.toContain('to compare them')
  await expectRepair(site, /^member replace node3/, ['node1', 'node2'])
})

test('recover can keep the data of such a member instead', long, async () => {
  await hostOutput('node2', 'etcdctl put state restored')
  await restoreAsRoot('node2')
  await hostOutput('node1', `${ownEtcdctl} put state later`)
  await follow(site, /^recover --from node2/)
  expect(await hostOutput('node1', 'etcdctl get state --print-value-only')).toBe('restored\n')
  await expectDone(site.run('status'))
})

test('the steps of the manual keep the data of a forced member without stopping it', long, async () => {
  const others = ['node1', 'node2'] as const
  await forceNewCluster('node3')
  await hostOutput('node3', `${ownEtcdctl} put forced yes`)
  const processId = await hostOutput('node3', 'pidof etcd')
  for (const host of others) {
    await expect.poll(() => hostOutput(host, 'pidof etcd || :'), { timeout: 60_000, interval: 500 }).toBe('')
    await hostOutput(host, 'mv /var/lib/etcd/member /var/lib/etcd/member.old')
  }
  for (const host of others) await expectDone(site.run(['member add', host]))
  expect(await hostOutput('node1', `${ownEtcdctl} get forced --print-value-only`)).toBe('yes\n')
  expect(await hostOutput('node3', 'pidof etcd')).toBe(processId)
  // The process of node3 still has the flag, which is drift.
  await expectDone(site.run('up'))
  await expectDone(site.run('status'))
})

async function forceNewCluster(host: NodeName): Promise<void> {
  await hostOutput(
    host,
    `set -e; echo ETCD_FORCE_NEW_CLUSTER=true >>/etc/etcd/etcd.env; systemctl restart etcd; sed -i '$d' /etc/etcd/etcd.env`,
  )
}
