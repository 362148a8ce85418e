import { afterAll, beforeAll, expect, test } from 'vitest'

import { suggestionsOf } from '../../instruments/check-suggestions.ts'
import { labReset, labWipe, type NodeName } from '../../lab/lab.ts'
import { versionOn } from '../support/releases.ts'
import { eventText, expectDone } from '../support/run-events.ts'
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

test('the advice leads out of an upgrade during which a host was reinstalled', { timeout: 300_000 }, async () => {
  site.edit({ binaries: { file: await tarballOf('3.7.4') } })
  const upgrade = ['upgrade', '3.7.4', '--yes', '--no-snapshot']
  expect((await site.run(upgrade, { killAfter: '"change-end".*restart' })).signal).toBe('SIGKILL')
  await labWipe('node3')
  const refused = await site.run(upgrade)
  const advised = suggestionsOf(refused.stdout).map((args) => args.slice(0, 3).join(' '))
  expect(advised, eventText(refused)).toContain('member remove node3')
  await expectDone(site.run(['member remove', 'node3', '--yes', '--no-snapshot']))
  await expectDone(site.run([...upgrade, '--allow-downtime']))
  site.edit({ version: '3.7.4' })
  await expectDone(site.run(['member add', 'node3', '--yes']))
  for (const host of hosts) expect(await versionOn(host)).toBe('3.7.4')
})
