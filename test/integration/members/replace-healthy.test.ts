import { afterAll, beforeAll, expect, test } from 'vitest'

import { cutPort, healPorts, hostOutput, labHost, labReset, type NodeName } from '../../lab/lab.ts'
import { expectHealthy } from '../support/cluster.ts'
import { newCluster } from '../support/new-cluster.ts'
import { eventsOf, eventText, expectDone, problemsOf } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { listedMembers } from './members.ts'

const timeout = 240_000
const hosts: NodeName[] = ['node1', 'node2', 'node3']
const replace = ['member replace', 'node3', '--with', labHost('node4').address, '--yes', '--no-snapshot']
let site: Site
let members: unknown

beforeAll(async () => {
  await labReset(['node4'])
  site = await newCluster(hosts, { backup: false })
  members = await listedMembers('node1')
}, timeout)
afterAll(() => site.remove())

test('a healthy member stays if the others cannot reach its new host', { timeout }, async () => {
  await cutPort('node4', 2380)
  const run = await site.run(replace)
  await healPorts('node4')
  expect(problemsOf(run), eventText(run)).toContainEqual(expect.objectContaining({ code: 'peer-port-blocked' }))
  expect(await listedMembers('node1')).toEqual(members)
})

test(
  'a healthy member stays if its new host cannot be prepared, and nothing is left to cancel',
  { timeout },
  async () => {
    await hostOutput('node4', 'ln -s /bin/false /usr/local/sbin/useradd')
    const run = await site.run(replace)
    await hostOutput('node4', 'rm /usr/local/sbin/useradd')
    expect(run.code, eventText(run)).toBe(1)
    expect(await listedMembers('node1')).toEqual(members)
    await expectDone(site.run('status'))
  },
)

test('the new host gets etcd before the removal, and its keys only after it', { timeout }, async () => {
  const run = await site.run(replace)
  expect(run.code, eventText(run)).toBe(0)
  const changes = eventsOf(run, 'change-begin').map(({ what }) => what)
  expect(changes.join('\n')).toMatch(/^push etcd[^]*^remove node3 from[^]*^install .*certificate[^]*^add node3 to/m)
  await expectHealthy('node4')
})
