import { writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect, test } from 'vitest'

import { otherAddress, setAddresses } from '../../lab/addresses.ts'
import { hostOutput, labHost, labReset } from '../../lab/lab.ts'
import { run } from '../../lab/process.ts'
import { untilLeaderless } from '../support/lost-hosts.ts'
import { expectDone } from '../support/run-events.ts'
import { openSiteStore } from '../support/store.ts'
import { deployClusterOn, expectEnd, long, loseHosts, lost, recover, readClusterStatus, three } from './lost-quorum.ts'

test('a new member that answers at the SSH address of a gone host does not count as that host', long, async () => {
  const site = await deployClusterOn(three)
  await loseHosts(lost)
  await untilLeaderless('node1')
  await expectDone(site.run(recover))
  await labReset(lost)
  await Promise.all(lost.map((host) => setAddresses(host, [otherAddress(host), labHost(host).address])))
  const moved = lost.map((host) => [host, { address: otherAddress(host) }] as const)
  site.edit({ nodes: { ...site.inventory.nodes, ...Object.fromEntries(moved) } })
  const warnings = async (): Promise<string> =>
    (await readClusterStatus(site)).warnings.map(({ message }) => message).join('\n')
  const ended = async (): Promise<string[]> => (await openSiteStore(site)).records.ended.map(({ name }) => name)
  const memberPid = (): Promise<string> => hostOutput('node2', 'pgrep -x etcd')

  // The new member runs, but its host has no record of the cluster's ID yet.
  const add = ['member add', ...lost, '--yes', '--accept-new-host-keys']
  expect((await site.run(add, { killAfter: '"change-end".*start the member' })).signal).toBe('SIGKILL')
  expect(await warnings()).toMatch(/node2 \S+ is gone, but may come back/)
  const pid = await memberPid()
  await expectEnd(
    site,
    ['member remove', labHost('node2').address],
    0,
    /leads to a present member[^]*no longer recorded/,
  )
  expect([await memberPid(), await ended()]).toEqual([pid, ['node3']])

  await expectDone(site.run(add))
  await expectDone(site.run('up'))
  // Nothing has shown that the old host has lost its data.
  expect(await warnings()).toMatch(/node3 \S+ is gone, but may come back/)
  expect(await readClusterStatus(site)).toMatchObject({ exitCode: 0, quorum: { healthy: 3 } })
})

test('a survivor that answers at the SSH address of a dead host does not block recover', long, async () => {
  const site = await deployClusterOn(['node1', 'node2'])
  const floating = otherAddress('node5')
  await setAddresses('node2', [labHost('node2').address, floating])
  const knownHosts = join(site.folder, 'known_hosts')
  const [node1, node2] = [{ address: labHost('node1').address }, { address: labHost('node2').address }]
  site.edit({ nodes: { node1, node2: { ...node2, ssh: { host: floating, knownHosts } } } })
  await expectDone(site.run(['up', '--accept-new-host-keys']))
  await loseHosts(['node2'])
  await setAddresses('node2', [node2.address])
  await setAddresses('node1', [node1.address, floating])
  // The controller's ARP cache leads to node2 for a while.
  const hostKeys = async (): Promise<string> => (await run('ssh-keyscan', [floating])).stdout
  await expect.poll(hostKeys, { timeout: 120_000, interval: 1000 }).not.toBe('')
  writeFileSync(knownHosts, await hostKeys())
  await untilLeaderless('node1')

  site.edit({ nodes: { node1 } })
  await expectDone(site.run(['recover', '--gone', 'node2', '--yes']))
  await expectEnd(site, ['member remove', 'node2'], 3, /leads to a present member[^]*if the host no longer exists/)
  await expectDone(site.run(['member remove', node2.address]))
  expect((await openSiteStore(site)).records.ended).toEqual([])
})

// Unlike a host that `recover` has left out, a removed member can serve no cluster. So its name is not refused.
test.for([
  ['the same SSH address', labHost('node3').address, labHost('node3').address],
  ['a second address', otherAddress('node3'), 'node3'],
] as const)('a cleanup is given up if a new member has the host, with %s', long, async ([, host, word]) => {
  const site = await deployClusterOn(three)
  await loseHosts(['node3'])
  await expectDone(site.run(['member remove', 'node3', '--yes']))
  await labReset(['node3'])
  await setAddresses('node3', [otherAddress('node3'), labHost('node3').address])
  const { node3: _, ...others } = site.inventory.nodes
  site.edit({ nodes: { ...others, fresh: { address: otherAddress('node3'), ssh: { host } } } })
  await expectDone(site.run(['member add', 'fresh', '--yes', '--accept-new-host-keys']))
  const pid = await hostOutput('node3', 'pgrep -x etcd')

  await expectEnd(site, ['member remove', word], 0, /SSH address now leads to fresh/)
  expect((await openSiteStore(site)).records.left).toEqual([])
  expect(await hostOutput('node3', 'pgrep -x etcd')).toBe(pid)
  expect(await readClusterStatus(site)).toMatchObject({ exitCode: 0, operation: null, quorum: { healthy: 3 } })
})
