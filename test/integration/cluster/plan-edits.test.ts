import { afterAll, beforeAll, expect, test } from 'vitest'

import { madeChanges, plannedChanges, planIn } from '../../instruments/compare-plan.ts'
import { hostOutput, labReset } from '../../lab/lab.ts'
import { newestRelease, secondNewestRelease } from '../../lab/releases/versions.ts'
import { nodesOf } from '../members/members.ts'
import { newCluster } from '../support/new-cluster.ts'
import { eventText, expectDone } from '../support/run-events.ts'
import { fetchTarball, type Site } from '../support/site.ts'

const timeout = 300_000
let site: Site

beforeAll(async () => {
  await labReset(['node4'])
  site = await newCluster(['node1', 'node2', 'node3'], { version: secondNewestRelease })
}, timeout)
afterAll(() => site.remove())

async function expectAsPlanned(commands: string[]): Promise<void> {
  const run = await site.run('plan --detailed-exitcode')
  expect(run.code, eventText(run)).toBe(4)
  const plan = planIn(run.stdout)
  const planned = plan === undefined ? [] : plannedChanges(plan)
  expect(planned.map(({ command }) => command)).toEqual(commands)
  const made = []
  for (const command of commands) {
    const applied = await site.run([command, '--yes'])
    expect(applied.code, eventText(applied)).toBe(0)
    made.push(madeChanges(command.split(' '), applied.stdout))
  }
  expect(made).toEqual(planned)
  await expectDone(site.run('plan --detailed-exitcode'))
}

test('a new version is applied as planned', { timeout }, async () => {
  site.edit({ version: newestRelease, binaries: { file: await fetchTarball(newestRelease) } })
  await expectAsPlanned(['upgrade'])
})

test('a new node and a setting are applied as planned', { timeout }, async () => {
  site.edit({ nodes: nodesOf('node1', 'node2', 'node3', 'node4'), settings: { 'snapshot-count': 20_000 } })
  await expectAsPlanned(['member add node4', 'up'])
})

test('a deleted node is removed as planned, also from its host', { timeout }, async () => {
  site.edit({ nodes: nodesOf('node1', 'node3', 'node4') })
  await expectAsPlanned(['member remove node2'])
  expect(await hostOutput('node2', 'systemctl is-active etcd || :')).toBe('inactive\n')
})
