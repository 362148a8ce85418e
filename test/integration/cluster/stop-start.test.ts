import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'

import { sharedStatePath } from '#deployed/shared-state-path.ts'
import { loadInventory } from '#inventory/load.ts'
import { hostOutput, labHost, labReset, type NodeName } from '../../lab/lab.ts'
import { expectHealthy } from '../support/cluster.ts'
import { footprints } from '../support/footprint.ts'
import { newCluster } from '../support/new-cluster.ts'
import {
  eventsOf,
  eventText,
  expectDone,
  notesOf,
  summaryOf,
  stoppedMembers,
  problemText,
} from '../support/run-events.ts'
import type { Site } from '../support/site.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
let site: Site

beforeAll(async () => {
  site = await newCluster(hosts)
  await hostOutput('node1', 'etcdctl put kept yes')
})

afterAll(() => site.remove())

/** Returns for each host whether etcd runs, and whether it starts at boot. */
function states(): Promise<string[]> {
  return Promise.all(
    hosts.map(async (host) => {
      const output = await hostOutput(host, 'systemctl is-active etcd; systemctl is-enabled etcd; pgrep -x etcd || :')
      return output.trim().split('\n').slice(0, 2).join(' ') + (/^\d+$/m.test(output) ? ' with a process' : '')
    }),
  )
}

const resting = 'inactive enabled'
const running = 'active enabled with a process'

test('stop is refused without a terminal, as the question needs an answer', async () => {
  const before = await footprints(hosts)
  const run = await site.run('stop', { input: 'y\n' })
  expect(run.code, run.stdout).toBe(3)
  expect(problemText(run)).toMatch(/3 of 3 voters are healthy/)
  expect(problemText(run)).toMatch(/--yes/)
  expect(await footprints(hosts)).toEqual(before)
})

test('stop and start can be repeated, and the data is still there', { timeout: 180_000 }, async () => {
  const stop = await site.run(['stop', '--yes'])
  expect(stop.code, stop.stdout + stop.stderr).toBe(0)
  expect(await states()).toEqual([resting, resting, resting])
  expect(notesOf(stop)).toMatch(/stopped until etcd-deploy start/)
  expect(summaryOf(stop)).toMatchObject({ changed: expect.arrayContaining(hosts), restarted: [] })
  expect((await site.run('status')).code).toBe(1)

  // All members are already stopped, so the command asks no question.
  const again = await site.run('stop')
  expect(again.code, again.stdout).toBe(0)
  expect(summaryOf(again).changed).toEqual([])
  expect(notesOf(again)).toMatch(/node1, node2, node3: already stopped/)

  for (const command of ['start', 'up']) {
    const alone = await site.run([command, '--on', 'node1'])
    expect(alone.code, alone.stdout).toBe(3)
    expect(problemText(alone)).toMatch(/1 of 3 voters would run, but the quorum is 2/)
  }
  expect(await states()).toEqual([resting, resting, resting])

  const start = await site.run('start')
  expect(start.code, start.stdout + start.stderr).toBe(0)
  expect(eventsOf(start, 'wave').map(({ changes }) => changes.map(({ host }) => host).toSorted())).toEqual([hosts])
  expect(await states()).toEqual([running, running, running])
  await expectHealthy('node1')
  expect(await hostOutput('node2', 'etcdctl get kept --print-value-only')).toBe('yes\n')

  const twice = await site.run('start')
  expect(twice.code, twice.stdout).toBe(0)
  expect(summaryOf(twice).changed).toEqual([])
  expect(notesOf(twice)).toMatch(/already healthy/)
})

test(
  'one of three members can be stopped, and a second one is refused with the arithmetic',
  { timeout: 120_000 },
  async () => {
    const both = await site.run(['stop', '--on', 'node2,node3', '--yes'])
    expect(both.code, both.stdout).toBe(3)
    expect(problemText(both)).toMatch(/stopping node2, node3 would leave 1 of 3 voters, but the quorum is 2/)
    expect(await states()).toEqual([running, running, running])
    const stop = await site.run(['stop', '--on', 'node3'])
    expect(stop.code, stop.stdout + stop.stderr).toBe(0)
    expect(stoppedMembers(stop)).toEqual(['node3'])
    expect(await states()).toEqual([running, running, resting])
    const second = await site.run(['stop', '--on', 'node2'])
    expect(second.code, second.stdout).toBe(3)
    expect(problemText(second)).toMatch(/node3 is down; stopping node2 would leave 1 of 3 voters, but the quorum is 2/)
    expect(problemText(second)).toMatch(/--allow-downtime/)
    expect(await states()).toEqual([running, running, resting])
    const allowed = await site.run(['stop', '--on', 'node2', '--allow-downtime'])
    expect(allowed.code, allowed.stdout + allowed.stderr).toBe(0)
    expect(await states()).toEqual([running, resting, resting])
    await expectDone(site.run(['start', '--on', 'node2,node3']))
    await expectHealthy('node1')
  },
)

test(
  'start refuses a member without data, starts the others with --on, and member replace rebuilds it',
  { timeout: 180_000 },
  async () => {
    await expectDone(site.run(['stop', '--yes']))
    await hostOutput('node3', 'rm -rf /var/lib/etcd/member')
    const refused = await site.run('start')
    expect(refused.code, refused.stdout).toBe(3)
    expect(problemText(refused)).toMatch(/^etcd-deploy start --on node1,node2$|start --on node1,node2/m)
    expect(problemText(refused)).toMatch(/etcd-deploy member replace node3/)
    expect(await states()).toEqual([resting, resting, resting])
    const start = await site.run(['start', '--on', 'node1,node2'])
    expect(start.code, start.stdout + start.stderr).toBe(0)
    expect(await states()).toEqual([running, running, resting])
    expect(await hostOutput('node1', 'etcdctl get kept --print-value-only')).toBe('yes\n')
    await expectDone(site.run(['member replace', 'node3']))
    await expectHealthy('node1')
  },
)

test('start succeeds with a new node in the inventory, and names member add', { timeout: 120_000 }, async () => {
  await expectDone(site.run(['stop', '--yes']))
  await labReset(['node4'])
  const { nodes } = site.inventory
  site.edit({ nodes: { ...nodes, node4: { address: labHost('node4').address } } })
  onTestFinished(() => site.edit({ nodes }))
  const start = await site.run('start')
  expect(start.code, eventText(start)).toBe(0)
  expect(start.stdout).toContain('etcd-deploy member add node4')
  expect(problemText(await site.run('start --on node4'))).toContain('etcd-deploy member add node4')
})

test('status warns of shared state that the inventory lacks', async () => {
  const file = sharedStatePath(await loadInventory(site.file))
  const onAll = (script: string) => Promise.all(hosts.map((host) => hostOutput(host, script)))
  await onAll(`install -D /dev/null ${file}`)
  const { stdout } = await site.run('status')
  await onAll(`rm ${file}`)
  expect(JSON.parse(stdout)).toMatchObject({
    exitCode: 4,
    warnings: expect.arrayContaining([
      expect.objectContaining({ code: 'state-not-in-inventory', severity: 'attention' }),
    ]),
  })
})

test('up starts stopped members', { timeout: 120_000 }, async () => {
  await expectDone(site.run(['stop', '--yes']))
  const up = await site.run('up')
  expect(up.code, up.stdout).toBe(0)
  expect(summaryOf(up).restarted).toEqual([])
  expect(await states()).toEqual([running, running, running])
})

describe('with an outdated inventory', () => {
  beforeAll(() => {
    const { node3: _, ...nodes } = site.inventory.nodes
    site.edit({ nodes })
  })

  const entry = `node3: { address: '${labHost('node3').address}' }`

  test.each([
    ['stop', /of 3 voters, but the quorum is 2/, '--allow-downtime'],
    ['down', /node3 .* would keep running without quorum/, '--without node3'],
  ])('%s --yes is refused if the inventory lacks a member', { timeout: 60_000 }, async (name, fate, flag) => {
    const before = await footprints(hosts)
    const run = await site.run([name, '--yes'])
    expect(run.code, eventText(run)).toBe(3)
    expect(problemText(run)).toMatch(fate)
    expect(problemText(run)).toContain(entry)
    expect(problemText(run)).toContain(flag)
    expect(await footprints(hosts)).toEqual(before)
    await expectHealthy('node1')
  })

  test('down --without ends the cluster and leaves that host alone', { timeout: 90_000 }, async () => {
    await expectDone(site.run(['down', '--yes', '--without', 'node3']))
    const states = await Promise.all(hosts.map((host) => hostOutput(host, 'systemctl is-active etcd || :')))
    expect(states.map((state) => state.trim())).toEqual(['inactive', 'inactive', 'active'])
  })
})
