import { afterAll, beforeAll, expect, test } from 'vitest'

import { hostOutput, onHost } from '../../lab/lab.ts'
import { usualRelease } from '../../lab/releases/versions.ts'
import { long, three } from '../recovery/lost-quorum.ts'
import { ownEtcdctl } from '../support/lost-hosts.ts'
import { newCluster } from '../support/new-cluster.ts'
import { expectDone } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { expectRepair } from './repair.ts'

const etcdutl = (words: string): Promise<string> =>
  hostOutput('node3', `systemctl stop etcd && /opt/etcd/bin/etcdutl ${words} --data-dir /var/lib/etcd`)
let site: Site

beforeAll(async () => void (site = await newCluster(three, { version: usualRelease })))
afterAll(() => site.remove())

test('the advice repairs a database that root has defragmented', long, async () => {
  await etcdutl('defrag')
  await hostOutput('node3', 'systemctl start etcd || :')
  expect(await hostOutput('node3', 'stat -c %U /var/lib/etcd/member/snap/db')).toBe('root\n')
  await expectRepair(site, /^up/, ['node1', 'node2'])
})

test('a member starts with a database that was migrated to an older format', long, async () => {
  await etcdutl('migrate --force --target-version 3.5')
  expect((await site.run('status')).stdout).toContain('etcd-deploy start')
  await expectDone(site.run('start'))
  await expectDone(site.run(['status', '--deep']))
})

test('an enabled downgrade is cancelled by the advice, and by a replacement', long, async () => {
  const enable = () => onHost('node1', `${ownEtcdctl} downgrade enable 3.5`)
  expect(await enable()).toMatchObject({ code: 0 })
  await expectRepair(site, /^exec .* downgrade cancel/, three)
  // The cluster's version rises again only some seconds later.
  await expect.poll(enable, { timeout: 30_000, interval: 1000 }).toMatchObject({ code: 0 })
  await expectDone(site.run(['member replace', 'node3', '--yes']))
  await expectDone(site.run('status'))
})
