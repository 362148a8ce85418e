import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'

import { coded } from '../../facts.ts'
import { debianMissing } from '../../lab/debian.ts'
import { hostOutput, labReset } from '../../lab/lab.ts'
import { databaseSizes, fragment, smallQuota, untilFree } from '../maintain/fragment.ts'
import { makeLeader } from '../support/cluster.ts'
import { dependentUnits, installScript, processesOf, startCrashingClient } from '../support/dependent-units.ts'
import { newCluster } from '../support/new-cluster.ts'
import { expectStillLeads, installPatroni, startPatroni } from '../support/patroni.ts'
import { allowReboots } from '../support/reboots.ts'
import { eventsOf, eventText, expectDone, expectOutcome } from '../support/run-events.ts'
import type { Site } from '../support/site.ts'
import { untilUnlocked } from '../support/until-unlocked.ts'
import { members, readSettingsFor } from './programs.ts'

// The tests depend on each other. node1 has Patroni with Requires=, node2 each kind of dependency, node3 those without BindsTo=.
const all = Object.keys(dependentUnits) as (keyof typeof dependentUnits)[]
const bound = all.filter((name) => /bound|after/.test(name))
const unbound = all.filter((name) => !bound.includes(name))
let site: Site
let sparedAtFirst: object

const spared = async (): Promise<object> => [
  await processesOf('node1', ['patroni']),
  await processesOf('node2', unbound),
  await processesOf('node3', unbound),
]
const runningBound = async (): Promise<string[]> =>
  Object.entries(await processesOf('node2', bound)).flatMap(([name, pid]) => (pid > 0 ? name : []))

async function expectAllRun(): Promise<void> {
  expect(await spared()).toEqual(sparedAtFirst)
  expect(await runningBound()).toEqual(bound)
}

describe.runIf(debianMissing() === undefined)('units that depend on etcd', { timeout: 300_000 }, () => {
  beforeAll(async () => {
    const deliver = { to: ['node1'], directory: '/etc/patroni/etcd', owner: 'postgres' }
    site = await newCluster(members, { settings: smallQuota })
    await installPatroni('node1')
    site.edit({ tls: { clients: { patroni: { cn: 'patroni', deliver } } } })
    await expectDone(site.run('up'))
    const folder = '/etc/systemd/system/patroni.service.d'
    await hostOutput(
      'node1',
      `mkdir ${folder}; printf '[Unit]\\nRequires=etcd.service\\nAfter=etcd.service\\n' >${folder}/etcd.conf`,
    )
    await hostOutput('node2', installScript(all))
    await hostOutput('node3', installScript(unbound))
  }, 900_000)

  afterAll(async () => {
    site.remove()
    await labReset(members)
  })

  test('plan names them, and a restart spares them all', async () => {
    await startPatroni('node1', await readSettingsFor(site, 'patroni'))
    sparedAtFirst = await spared()
    await expectDone(site.run('status'))
    const boundAtFirst = await processesOf('node2', bound)
    site.edit({ settings: { ...smallQuota, 'snapshot-count': 20_000 } })
    const { stdout } = await site.run('plan')
    for (const name of ['patroni', 'app-indirect', 'app-part', 'app-requisite'])
      expect(stdout).toContain(`${name}.service`)
    await expectDone(site.run('up'))
    await expectDone(site.run('restart'))
    await expectAllRun()
    expect(await processesOf('node2', bound)).toEqual(boundAtFirst)
  })

  test('exec --rolling keeps each member stopped, whoever wants it, and starts the bound units before the next host', async () => {
    await hostOutput('node3', startCrashingClient)
    // The leader's turn comes last, so node3 follows node2.
    await makeLeader('node3')
    // The unit of an earlier release lacks the condition.
    await hostOutput(
      'node1',
      'sed -i /^ConditionPathExists/d /etc/systemd/system/etcd.service; systemctl daemon-reload',
    )
    const command = 'systemctl start --no-block etcd; sleep 2; ! systemctl is-active -q etcd && date +%s >/run/turn'
    const run = await site.run(['exec', '--rolling', '--sudo', '--', 'sh', '-c', command])
    expectOutcome(run, 0, [{ code: 'dependent-units', host: 'node2' }, /app-bound\.service/])
    await hostOutput('node3', 'systemctl stop app-wants')
    await expectAllRun()
    const startedS = await hostOutput(
      'node2',
      'date +%s -d "$(systemctl show app-bound -p ActiveEnterTimestamp --value)"',
    )
    expect(Number(startedS)).toBeLessThan(Number(await hostOutput('node3', 'cat /run/turn')))
    await expectDone(site.run('up'))
  })

  test('maintain defragments, and stops no unit', async () => {
    const boundAtFirst = await processesOf('node2', bound)
    await hostOutput('node3', startCrashingClient)
    await fragment()
    await untilFree()
    const run = await site.run('maintain')
    expect(
      eventsOf(run, 'change-end').filter(({ what }) => what.includes('defragment')),
      eventText(run),
    ).toHaveLength(3)
    await hostOutput('node3', 'systemctl stop app-wants')
    for (const { dbSize } of await databaseSizes()) expect(dbSize).toBeLessThan(8e6)
    await expectAllRun()
    expect(await processesOf('node2', bound)).toEqual(boundAtFirst)
    await expectStillLeads('node1')
  })

  test('start puts back what stop has taken down, but nothing that a person has stopped since', async () => {
    await expectDone(site.run(['stop', '--on', 'node2']))
    expect([await spared(), await runningBound()]).toEqual([sparedAtFirst, []])
    await hostOutput('node2', 'systemctl stop app-part')
    await expectDone(site.run('start'))
    expect([await processesOf('node2', ['app-part']), await runningBound()]).toEqual([{ 'app-part': 0 }, bound])
    await hostOutput('node2', 'systemctl start app-part')
    sparedAtFirst = await spared()
  })

  test('after an interrupted run and a start by hand, status and up still know them', async () => {
    const args = ['exec', '--rolling', '--on', 'node2', '--', 'true']
    await site.run(args, { killAfter: '"change-end".*"stop the member"' })
    await untilUnlocked(['node2'])
    expect((await site.run('status')).stdout).toContain('app-bound.service')
    await hostOutput('node2', 'systemctl start etcd; systemctl is-active etcd')
    expect(await runningBound()).toEqual([])
    await expectDone(site.run(args))
    await expectAllRun()

    await expectDone(site.run(['stop', '--on', 'node2']))
    await hostOutput('node2', 'systemctl start etcd')
    const status = await site.run('status')
    expect([status.code, status.stdout]).toEqual([4, expect.stringContaining('start app-bound.service')])
    await expectDone(site.run('up'))
    await expectAllRun()
  })

  test('a unit that does not come back ends the run, and blocks no later one', async () => {
    const edit = (from: string, to: string): string =>
      `sed -i 's,${from},${to},' /etc/systemd/system/app-bound.service; systemctl daemon-reload`
    await hostOutput('node2', edit('/bin/sleep infinity', '/bin/false'))
    const run = await site.run(['exec', '--rolling', '--on', 'node2,node3', '--', 'true'])
    expectOutcome(run, 1, [coded('dependent-unit-down', 'app-bound.service')])
    expect(eventsOf(run, 'change-begin').filter(({ host }) => host === 'node3')).toEqual([])
    await hostOutput(
      'node2',
      `${edit('/bin/false', '/bin/sleep infinity')}; systemctl reset-failed; ${installScript(bound)}`,
    )
    await expectDone(site.run(['exec', '--rolling', '--continue']))
    await expectAllRun()
  })

  test('a restart that fails and is rolled back leaves them running', async () => {
    const { service } = site.inventory
    site.edit({ service: { dropIn: ['LimitNOFILE=4'] } })
    expect((await site.run(['up', '--on', 'node2'])).code).toBe(1)
    site.edit({ service: { ...service } })
    expect(Object.values(await processesOf('node2', all))).not.toContain(0)
    await expectDone(site.run('status'))
    sparedAtFirst = await spared()
  })

  test('after a reboot, they run before the command ends, also one that is not enabled', async () => {
    onTestFinished(allowReboots(['node3']))
    await hostOutput('node3', 'systemctl disable -q app-part')
    await expectDone(site.run(['exec', '--rolling', '--reboot', '--on', 'node3']))
    expect(Object.values(await processesOf('node3', unbound))).not.toContain(0)
  })

  test('a restore and a replacement put them back too', async () => {
    await hostOutput('node1', 'systemctl stop patroni')
    sparedAtFirst = await spared()
    await hostOutput('node3', startCrashingClient)
    const file = `${site.folder}/now.db`
    await expectDone(site.run(['snapshot save', file]))
    expectOutcome(await site.run(['snapshot restore', '--replace', '--yes', file]), 0, [{ code: 'dependent-units' }])
    await expectAllRun()
    await expectDone(site.run(['member replace', '--yes', 'node2']))
    await expectAllRun()
  })
})
