import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'

import type { Inventory } from '#inventory/define.ts'
import { hostOutput, labHost, onHost, type NodeName } from '../../lab/lab.ts'
import { newCluster } from '../support/new-cluster.ts'
import { expectDone, summaryOf, problemText } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'

const hosts: NodeName[] = ['node1', 'node2']
const paths = { bin: '/opt/etcd-events/bin', config: '/etc/etcd-events', data: '/var/lib/etcd-events' }
let main: Site
let events: Site

beforeAll(async () => {
  main = await newCluster(hosts)
  events = await newSite({
    nodes: hosts,
    cluster: 'events',
    service: { name: 'etcd-events', user: 'etcd-events', group: 'etcd-events' },
    paths,
  })
  events.edit({ nodes: nodesAt(12_379, 12_380) })
  await hostOutput('node1', 'etcdctl put who main')
})

afterAll(() => {
  main.remove()
  events.remove()
})

function nodesAt(client: number, peer: number): Inventory['nodes'] {
  return Object.fromEntries(
    hosts.map((name) => [name, { address: labHost(name).address, client: { port: client }, peer: { port: peer } }]),
  )
}

/** Lists the files of one cluster on a host, and the start of its member. */
function own(host: NodeName, which: 'main' | 'events'): Promise<string> {
  const [service, wrapper, bin, config] =
    which === 'main'
      ? ['etcd', 'etcdctl', '/opt/etcd/bin', '/etc/etcd']
      : ['etcd-events', 'etcdctl-etcd-events', paths.bin, paths.config]
  return hostOutput(
    host,
    `find ${bin} ${config} ${config}-admin /etc/systemd/system/${service}.service /usr/local/bin/${wrapper} \\
       /var/lib/etcd-deploy/${service} -printf '%p %M %u:%g %T@\\n' | sort
     systemctl show ${service} -p UnitFileState,MainPID,ExecMainStartTimestampMonotonic,NRestarts`,
  )
}

function ownOnAll(which: 'main' | 'events'): Promise<string[]> {
  return Promise.all(hosts.map((host) => own(host, which)))
}

test.each<[string, Partial<Inventory>, RegExp]>([
  ['binaries', { paths: { ...paths, bin: '/opt/etcd/bin' } }, /\/opt\/etcd\/bin holds the binaries of cluster test/],
  ['settings', { paths: { ...paths, config: '/etc/etcd' } }, /\/etc\/etcd holds the settings of cluster test/],
  [
    'data',
    { paths: { ...paths, data: '/var/lib/etcd' } },
    /another etcd runs here, as unit etcd\.service, and uses the data in \/var\/lib\/etcd\/member/,
  ],
  ['ports', { nodes: nodesAt(2379, 2380) }, /another etcd runs here.* uses the client port 2379/],
  ['unit', { service: { name: 'etcd' } }, /belongs to cluster test/],
])('a second cluster with the same %s is refused, and nothing is changed', async (_, keys, words) => {
  const inventory = events.inventory
  const before = await ownOnAll('main')
  onTestFinished(() => events.edit(inventory))
  events.edit(keys)
  for (const command of [['up'], ['down', '--yes']]) {
    const run = await events.run(command)
    // `down` may succeed here: if the clusters share only ports or binaries, it has nothing to delete.
    if (command[0] === 'up') {
      expect(run.code, run.stdout).toBe(3)
      expect(problemText(run)).toMatch(words)
      expect(problemText(run)).not.toContain('adopt --convert')
    }
    expect(summaryOf(run).changed).toEqual([])
    expect(await ownOnAll('main')).toEqual(before)
  }
})

test('a second cluster forms on the same hosts with its own data, and the first one is not touched', async () => {
  const before = await ownOnAll('main')
  await expectDone(events.run('up'))
  await hostOutput('node2', 'etcdctl-etcd-events put who events')
  expect(await hostOutput('node1', 'etcdctl get who --print-value-only')).toBe('main\n')
  expect(await hostOutput('node1', 'etcdctl-etcd-events get who --print-value-only')).toBe('events\n')
  expect(await ownOnAll('main')).toEqual(before)
  for (const site of [main, events]) {
    const again = await site.run('up')
    expect(again.code, again.stdout).toBe(0)
    expect(summaryOf(again).changed).toEqual([])
    await expectDone(site.run('status'))
  }
})

test('both clusters can restart at the same time', async () => {
  await Promise.all([
    expectDone(main.run('restart --allow-downtime')),
    expectDone(events.run('restart --allow-downtime')),
  ])
  for (const wrapper of ['etcdctl', 'etcdctl-etcd-events'])
    await hostOutput('node1', `${wrapper} endpoint health --cluster`)
})

test('down of the first cluster does not touch the second, and the first can be created again', async () => {
  const before = await ownOnAll('events')
  await expectDone(main.run(['down', '--yes']))
  expect(await ownOnAll('events')).toEqual(before)
  expect(await hostOutput('node1', 'etcdctl-etcd-events get who --print-value-only')).toBe('events\n')
  expect((await onHost('node1', 'ls -d /opt/etcd /etc/etcd /usr/local/bin/etcdctl')).stdout).toBe('')
  await expectDone(main.run('up'))
  await hostOutput('node1', 'etcdctl endpoint health --cluster')
})

test('down of the second cluster does not touch the first', async () => {
  const before = await ownOnAll('main')
  await expectDone(events.run(['down', '--yes']))
  expect(await ownOnAll('main')).toEqual(before)
  await hostOutput('node1', 'etcdctl endpoint health --cluster')
  const left = `ls -d ${paths.bin} ${paths.config}* /usr/local/bin/etcdctl-etcd-events /var/lib/etcd-deploy/etcd-events`
  expect((await onHost('node1', left)).stdout).toBe('')
})
