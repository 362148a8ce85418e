import { afterEach, beforeEach, expect, test } from 'vitest'

import { suggestionsOf } from '../../instruments/check-suggestions.ts'
import { hostOutput, killHost, labReset } from '../../lab/lab.ts'
import { labRelease, usualRelease } from '../../lab/releases/versions.ts'
import { eventText, expectDone } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'
import { isReleaseRun } from '../support/tier.ts'
import { nodesOf } from './members.ts'

const timeout = 240_000
const add = ['member add', 'node2', '--yes']
// Before 3.5, etcd lists its members without a quorum, too.
const version = isReleaseRun ? labRelease['3.4'] : usualRelease
let site: Site

beforeEach(async () => {
  await labReset(['node1', 'node2'])
  site = await newSite({ nodes: ['node1'], version })
  await expectDone(site.run('up'))
  await hostOutput('node1', 'etcdctl put kept yes')
  site.edit({ nodes: nodesOf('node1', 'node2') })
}, timeout)
afterEach(() => site.remove())

async function runUntil(command: string[], killAfter: string): Promise<void> {
  const killed = await site.run(command, { killAfter })
  expect(killed.signal, eventText(killed)).toBe('SIGKILL')
}

async function expectAdvice(command: RegExp): Promise<void> {
  const advice = async () => suggestionsOf((await site.run('status')).stdout).map((args) => args.join(' '))
  await expect.poll(advice, { timeout: 90_000 }).toContainEqual(expect.stringMatching(command))
}

async function stopAndStartSecond(): Promise<void> {
  await hostOutput('node2', 'systemctl stop etcd')
  const status = async () => (await site.run('status')).stdout
  await expect.poll(status, { timeout: 30_000 }).toContain('start it with: etcd-deploy start --on node2')
  await expectDone(site.run(['start', '--on', 'node2']))
}

async function expectBoth(): Promise<void> {
  await expectDone(site.run(['plan', '--detailed-exitcode']))
  expect(await hostOutput('node2', 'etcdctl get kept --consistency s --print-value-only')).toBe('yes\n')
}

test('either member can be started during an add, a replacement and a removal', { timeout }, async () => {
  await runUntil(add, '"change-end".*add node2 to')
  await hostOutput('node1', 'systemctl stop etcd')
  await expectDone(site.run(['start', '--on', 'node1']))
  await runUntil(add, '"change-end".*make node2 a voter')
  await stopAndStartSecond()
  await expectDone(site.run(add))
  const replace = ['member replace', 'node2', '--yes']
  await runUntil(replace, '"change-end".*make node2 a voter')
  await stopAndStartSecond()
  await expectDone(site.run(replace))
  await expectBoth()
  const remove = ['member remove', 'node2', '--yes']
  await runUntil(remove, '"record-written"')
  site.edit({ nodes: nodesOf('node1', 'node2') })
  await stopAndStartSecond()
  await expectDone(site.run(remove))
})

test('the advice leads to a recovery if the second member loses its data once it votes', { timeout }, async () => {
  await runUntil(add, '"change-end".*make node2 a voter')
  await labReset(['node2'])
  await expectAdvice(/^recover\b/)
  // After a start without quorum, a member no longer says that it has no leader.
  await hostOutput('node1', 'systemctl stop etcd; systemctl start --no-block etcd')
  await expectAdvice(/^recover\b/)
  await expectDone(site.run(['recover', '--yes']))
  await expectBoth()
})

test('the advice leads out if a voter dies while a removed member still has its data', { timeout }, async () => {
  await labReset(['node3'])
  site.edit({ nodes: nodesOf('node1', 'node2', 'node3') })
  await expectDone(site.run(['member add', 'node2', 'node3', '--yes']))
  await hostOutput('node3', 'systemctl stop etcd')
  await runUntil(['member replace', 'node3', '--yes'], '"change-end".*remove node3 from')
  await killHost('node1')
  await expectAdvice(/^recover\b(?!.*--gone)/)
  await expectDone(site.run(['recover', '--gone', 'node1', '--from', 'node2', '--yes']))
  await expectBoth()
})
