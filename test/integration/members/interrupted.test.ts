import { afterAll, beforeAll, expect, test } from 'vitest'

import { suggestionsOf } from '../../instruments/check-suggestions.ts'
import { labReset, labWipe, type NodeName } from '../../lab/lab.ts'
import { versionOn } from '../support/releases.ts'
import { eventText, expectDone, problemText } from '../support/run-events.ts'
import { newSite, tarballOf, type Site } from '../support/site.ts'
import { nodesOf } from './members.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
let site: Site

beforeAll(async () => {
  await labReset(hosts)
  site = await newSite({ nodes: ['node1'] })
  await expectDone(site.run('up'))
})
afterAll(() => site.remove())

test('the same command resumes an add of two members at the second', async () => {
  site.edit({ nodes: nodesOf(...hosts) })
  const add = ['member add', 'node2', 'node3', '--yes']
  expect((await site.run(add, { killAfter: '"change-end".*add node3 to' })).signal).toBe('SIGKILL')
  await expectDone(site.run(add))
  await expectDone(site.run(['plan', '--detailed-exitcode']))
})

test('member replace ends an add after whose vote another member has lost its data', { timeout: 300_000 }, async () => {
  await labReset(['node4'])
  site.edit({ nodes: nodesOf(...hosts, 'node4') })
  expect((await site.run(['member add', 'node4'], { killAfter: '"change-end".*a voter' })).signal).toBe('SIGKILL')
  await labWipe('node2')
  await expectDone(site.run(['member replace', 'node2', '--yes', '--no-snapshot']))
  await expectDone(site.run(['plan', '--detailed-exitcode']))
  await expectDone(site.run(['member remove', 'node4', '--yes', '--no-snapshot']))
  site.edit({ nodes: nodesOf(...hosts) })
})

test('the advice leads out of an upgrade during which a host was reinstalled', { timeout: 300_000 }, async () => {
  site.edit({ binaries: { file: await tarballOf('3.7.5') } })
  const upgrade = ['upgrade', '3.7.5', '--yes', '--no-snapshot']
  expect((await site.run(upgrade, { killAfter: '"change-end".*restart' })).signal).toBe('SIGKILL')
  await labWipe('node3')
  const refused = await site.run(upgrade)
  const advised = suggestionsOf(refused.stdout).map((args) => args.slice(0, 3).join(' '))
  expect(advised, eventText(refused)).toContain('member replace node3')
  await expectDone(site.run(['member replace', 'node3', '--yes', '--no-snapshot']))
  await expectDone(site.run(upgrade))
  site.edit({ version: '3.7.5' })
  for (const host of hosts) expect(await versionOn(host)).toBe('3.7.5')
})

test(
  'member replace ends an add, and also its own run, whose new member has lost its data',
  { timeout: 400_000 },
  async () => {
    const [add, replace] = [
      ['member add', 'node3', '--yes'],
      ['member replace', 'node3', '--yes', '--no-snapshot'],
    ]
    await expectDone(site.run(['member remove', 'node3', '--yes', '--no-snapshot']))
    site.edit({ nodes: nodesOf(...hosts) })
    expect((await site.run(add, { killAfter: '"change-end".*start the member' })).signal).toBe('SIGKILL')
    expect(eventText(await site.run('start'))).not.toContain('not started')
    await labWipe('node3')
    const refused = await site.run(add)
    expect(problemText(refused)).toContain('member replace node3')
    expect(eventText(await site.run('start'))).toContain('not started, as member add is unfinished')

    const killed = await site.run(replace, { killAfter: '"change-end".*a voter' })
    expect(killed.signal, eventText(killed)).toBe('SIGKILL')
    await labWipe('node3')
    await expectDone(site.run(replace))
    await expectDone(site.run(['plan', '--detailed-exitcode']))
  },
)
