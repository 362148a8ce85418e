import type { ChildProcess } from 'node:child_process'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { afterAll, beforeAll, expect, test } from 'vitest'

import { loadInventory } from '#inventory/load.ts'
import { writeOperation } from '#state/record-file.ts'
import { hostOutput, labHost, type NodeName } from '../../lab/lab.ts'
import { expectHealthy } from '../support/cluster.ts'
import { newCluster } from '../support/new-cluster.ts'
import { expectDone, notesOf, eventText, problemText } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
let site: Site

beforeAll(async () => {
  site = await newCluster(hosts)
})

afterAll(() => site.remove())

/** The first counted event is the lock. The second is the record on the hosts, before any member changes. */
const asRecorded = { killAt: 2 }
/** The inventory is edited, but only the controller has the record. */
const asEdited = { killAtStep: 'run' } as const

test.each([
  ['member remove', ['node3'], asRecorded],
  ['member replace', ['node3'], asRecorded],
  ['change-ip', ['node3', '--client-port', '2479'], asEdited],
])('%s, killed before its first change, can be cancelled', { timeout: 120_000 }, async (name, args, kill) => {
  const before = readFileSync(site.file, 'utf8')
  const members = await memberIds()
  const killed = await site.run([name, ...args, '--yes', '--no-snapshot'], kill)
  expect(killed.signal, eventText(killed)).toBe('SIGKILL')
  const up = await site.run('up')
  expect(up.code, eventText(up)).toBe(3)
  expect(problemText(up)).toContain(`--abort`)
  const node = name === 'change-ip' ? [] : ['node3']
  const cancelled = await site.run([name, ...node, '--abort', '--yes'])
  expect(cancelled.code, eventText(cancelled)).toBe(0)
  expect(notesOf(cancelled)).toContain(`${name} is cancelled`)
  // The default port is now explicit, where another port had been inserted.
  const portWritten = /,\s*"client": \{ "port": 2379 \}/
  expect(readFileSync(site.file, 'utf8').replace(portWritten, '')).toBe(before.replace(portWritten, ''))
  await expectNoRecord()
  await expectDone(site.run('up'))
  expect(await memberIds()).toBe(members)
})

test(
  'an unfinished removal that would hit another member is refused after the inventory is corrected, and can be cancelled',
  { timeout: 120_000 },
  async () => {
    const correct = readFileSync(site.file, 'utf8')
    const members = await memberIds()
    // A failed `member remove node1` leaves this state if node1 has the address of node3.
    const mistaken = join(site.folder, 'mistaken.ts')
    writeFileSync(
      mistaken,
      correct
        .replace(labHost('node3').address, '192.0.2.3')
        .replace(labHost('node1').address, labHost('node3').address),
    )
    const [host] = (await loadInventory(mistaken, { connects: false })).nodes
    const id = /^(\w+), started, node3,/m.exec(members)?.[1]
    await writeOperation(recordOf(site), {
      name: 'member remove',
      args: { node: 'node1', id, host },
      finish: 'etcd-deploy member remove node1',
      since: '2026-11-20T10:00:00.000Z',
      controller: 'ana@laptop',
      told: [],
    })
    await hostOutput(
      'node3',
      `echo '${readFileSync(recordOf(site), 'utf8')}' >/var/lib/etcd-deploy/etcd/operation.json`,
    )
    const resumed = await site.run(['member remove', 'node1', '--yes'])
    expect(resumed.code, eventText(resumed)).toBe(3)
    expect(problemText(resumed)).toContain('the inventory has it as node3')
    const cancelled = await site.run(['member remove', 'node1', '--abort', '--yes'])
    expect(cancelled.code, eventText(cancelled)).toBe(0)
    expect(readFileSync(site.file, 'utf8')).toBe(correct)
    await expectNoRecord()
    expect(await memberIds()).toBe(members)
  },
)

test('a member that was stopped for its removal starts again if the controller dies', async () => {
  const dropIn = '/run/systemd/system/etcd.service.d/slow-stop.conf'
  const members = await memberIds()
  await hostOutput(
    'node3',
    `install -D /dev/stdin ${dropIn}; systemctl daemon-reload`,
    '[Service]\nExecStopPost=/bin/sleep 10\n',
  )
  const state = (): Promise<string> => hostOutput('node3', 'systemctl is-active etcd || :')
  const controller = Promise.withResolvers<ChildProcess>()
  const run = site.run(['member remove', 'node3', '--yes', '--no-snapshot'], { onStart: controller.resolve })
  const child = await controller.promise
  await expect.poll(state, { timeout: 60_000, interval: 300 }).toBe('deactivating\n')
  child.kill('SIGKILL')
  await run
  await expect.poll(state, { timeout: 60_000, interval: 1000 }).toBe('active\n')
  await hostOutput('node3', `rm ${dropIn}; systemctl daemon-reload`)
  await expectDone(site.run(['member remove', 'node3', '--abort', '--yes']))
  expect(await memberIds()).toBe(members)
}, 180_000)

test(
  '--abort cannot keep a member that has already been removed, and the same command finishes',
  { timeout: 120_000 },
  async () => {
    const killed = await site.run(['member remove', 'node3', '--yes', '--no-snapshot'], {
      killAfter: '"change-end".*remove node3 from',
    })
    expect(killed.signal, eventText(killed)).toBe('SIGKILL')
    const refused = await site.run(['member remove', 'node3', '--abort', '--yes'])
    expect(refused.code, eventText(refused)).toBe(3)
    expect(problemText(refused)).toMatch(/node3 has left the cluster[^]*finish it: etcd-deploy member remove node3/)
    await expectDone(site.run(['member remove', 'node3', '--yes']))
    await expectNoRecord()
    await expectHealthy('node1')
  },
)

function memberIds(): Promise<string> {
  return hostOutput('node1', 'etcdctl member list | sort')
}

function recordOf({ folder }: Site): string {
  return join(folder, '.etcd-deploy', 'test.operation.json')
}

async function expectNoRecord(): Promise<void> {
  expect(existsSync(recordOf(site))).toBe(false)
  for (const host of hosts)
    expect(await hostOutput(host, 'ls /var/lib/etcd-deploy/etcd/operation.json 2>/dev/null || :')).toBe('')
}
