import { expect, onTestFinished, test } from 'vitest'

import { hostOutput, labWipe, type NodeName } from '../../lab/lab.ts'
import { newCluster } from '../support/new-cluster.ts'
import { versionOn } from '../support/releases.ts'
import { expectDone } from '../support/run-events.ts'
import { tarballOf } from '../support/site.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']

test('a member that is lost during an upgrade is removed, and added after it', { timeout: 400_000 }, async () => {
  const site = await newCluster(hosts)
  onTestFinished(() => site.remove())
  await hostOutput('node1', 'etcdctl put kept yes')
  site.edit({ binaries: { file: await tarballOf('3.7.5') } })
  const upgrade = ['upgrade', '3.7.5', '--yes', '--no-snapshot']
  expect((await site.run(upgrade, { killAfter: '"change-end".*restart' })).signal).toBe('SIGKILL')
  await labWipe('node3')

  await expectDone(site.run(['member remove', 'node3', '--yes', '--no-snapshot']))
  expect(await hostOutput('node1', 'etcdctl member list')).not.toContain('node3')
  await expectDone(site.run([...upgrade, '--allow-downtime']))
  site.edit({ version: '3.7.5' })
  await expectDone(site.run(['member add', 'node3', '--yes']))
  for (const host of hosts) expect(await versionOn(host)).toBe('3.7.5')
  expect(await hostOutput('node3', 'etcdctl get kept --print-value-only')).toBe('yes\n')
  await expectDone(site.run(['plan', '--detailed-exitcode']))
})
