import { afterAll, expect, test } from 'vitest'

import { createDisk, cutDisk, disksMissing, removeDisk } from '../../lab/disks.ts'
import { hostOutput, labReset, onHost, type NodeName } from '../../lab/lab.ts'
import { controllerDisk } from '../../lab/power.ts'
import { expectAllSaved } from '../support/blackout.ts'
import { eventText, expectDone } from '../support/run-events.ts'
import { newSite } from '../support/site.ts'
import { untilHealthy } from '../support/until-healthy.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
const missing = await disksMissing()

afterAll(async () => {
  if (missing === undefined) await labReset(hosts)
  await removeDisk(controllerDisk)
})

test('only a loop device of the lab can be cut', async () => {
  await expect(cutDisk('never-created')).rejects.toThrow('is not a loop device of the lab')
})

test('after up and a power cut of all machines, the cluster serves, the timers run, and plan finds nothing', async ({
  skip,
}) => {
  skip(missing !== undefined, missing)
  await labReset(hosts, { onDisks: true })
  const site = await newSite({ nodes: hosts, parent: await createDisk(controllerDisk), backup: { every: '6h' } })
  await expectDone(site.run('up'))
  // Without this file, the test would also pass with a cut that loses nothing.
  await hostOutput('node1', 'echo unsynced >/var/tmp/unsynced')
  await expectAllSaved(site, hosts)
  expect((await onHost('node1', 'grep unsynced /var/tmp/unsynced')).stdout).toBe('')

  for (const host of hosts) {
    await untilHealthy(async () => (await onHost(host, 'etcdctl put after-the-cut yes')).code === 0)
    expect(await hostOutput(host, 'systemctl is-active etcd-backup.timer'), host).toBe('active\n')
  }
  const plan = await site.run('plan')
  expect(plan.code, eventText(plan)).toBe(0)
})
