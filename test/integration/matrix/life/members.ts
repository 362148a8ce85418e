import { expect } from 'vitest'

import { hostOutput, nodes, onHost, type NodeName } from '../../../lab/lab.ts'
import { fetchTarball } from '../../support/site.ts'
import { releasesOf } from '../cells.ts'
import type { Controller } from '../controller.ts'
import { urlsOf } from '../expect-serving.ts'
import { membersOf, nodeOf } from '../inventory.ts'
import { addressOf, pathsOf } from '../places.ts'

/** Ends with the same hosts as before. */
export async function replaceAndAdd(controller: Controller, { onNewHost }: { onNewHost: boolean }): Promise<void> {
  if (controller.members.length === 1) return refuseForOnlyMember(controller)
  const last = controller.members.at(-1) ?? 'node1'
  const before = await memberList(controller)
  if (onNewHost) await replaceOnNewHost(controller, last)
  else await controller.run('member replace', [last, '--yes', '--no-snapshot'])
  expect(await memberList(controller)).not.toEqual(before)
  await remove(controller, last)
  await add(controller, [last])
}

async function refuseForOnlyMember(controller: Controller): Promise<void> {
  for (const more of [[], ['--with', addressOf(controller.cell, 'node2')]])
    await controller.expectRefused('member replace', ['node1', '--yes', ...more], /only member/)
  await controller.expectRefused('member remove', ['node1', '--yes'], /only|last/)
  await controller.newHosts(['node2'])
  await add(controller, ['node2'])
  await remove(controller, 'node2')
}

async function replaceOnNewHost(controller: Controller, host: NodeName): Promise<void> {
  const { cell, members } = controller
  const spare = nodes[members.length] ?? 'node7'
  await controller.newHosts([spare])
  // The inventory's `ssh.host` would still lead to the old host.
  const { ssh: _, ...node } = nodeOf(cell, host)
  controller.edit({ nodes: { ...controller.inventory.nodes, [host]: node } })
  await controller.run('member replace', [host, '--with', addressOf(cell, spare), '--yes'])
  await expectMemberList(controller)
  await hostOutput(spare, 'pgrep -x etcd')
  expect((await onHost(host, 'pgrep -x etcd')).stdout).toBe('')
}

export async function addLost(controller: Controller): Promise<void> {
  const lost = membersOf(controller.cell).filter((host) => !controller.members.includes(host))
  await controller.newHosts(lost)
  await add(controller, lost)
}

export async function changeAddress(controller: Controller): Promise<void> {
  const host = controller.members[1] ?? 'node1'
  const address = addressOf(controller.cell, host, 'second')
  await controller.run('change-ip', [host, address, '--yes', '--no-snapshot', ...controller.downtime])
  expect(controller.inventory.nodes[host]?.address).toBe(address)
  await expectMemberList(controller)
}

export async function upgrade(controller: Controller): Promise<void> {
  const { cell, downtime } = controller
  const { next } = releasesOf(cell)
  controller.edit({ binaries: { file: await fetchTarball(next) } })
  const args = [next, '--yes', '--no-snapshot', ...downtime]
  const needsAuthOff = cell.etcd === '3.4' && cell.auth === 'users'
  if (needsAuthOff) {
    await controller.expectRefused('upgrade', args, /with authentication enabled/)
    await controller.run('auth disable', ['--yes'])
  }
  await controller.run('upgrade', args)
  if (needsAuthOff) await controller.run('auth enable', ['--yes', ...downtime])
  expect(controller.inventory.version).toBe(next)
  const running = `/proc/"$(systemctl show -p MainPID --value ${pathsOf(cell).unit})"/exe --version`
  for (const host of controller.members) expect(await hostOutput(host, running)).toContain(`etcd Version: ${next}\n`)
}

async function add(controller: Controller, hosts: readonly NodeName[]): Promise<void> {
  const added = Object.fromEntries(hosts.map((host) => [host, nodeOf(controller.cell, host)]))
  controller.edit({ nodes: { ...controller.inventory.nodes, ...added } })
  await controller.run('member add', [...hosts, '--yes'])
  await expectMemberList(controller)
}

async function remove(controller: Controller, host: NodeName): Promise<void> {
  await controller.run('member remove', [host, '--yes', '--no-snapshot'])
  expect(controller.members).not.toContain(host)
  await expectMemberList(controller)
}

/** Expects that etcd has the nodes of the inventory as voters, and no others. */
export async function expectMemberList(controller: Controller): Promise<void> {
  const peers = urlsOf(controller, 'peer')
  const clients = urlsOf(controller, 'client')
  const expected = controller.members.map(
    (host, index) => `started, ${host}, ${peers[index]}, ${clients[index]}, false`,
  )
  expect((await memberList(controller)).map((line) => line.replace(/^\w+, /, '')).toSorted()).toEqual(expected)
}

async function memberList(controller: Controller): Promise<string[]> {
  return (await controller.etcdctl('member list')).trim().split('\n')
}
