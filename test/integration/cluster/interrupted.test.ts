import { setTimeout as sleep } from 'node:timers/promises'

import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'

import { administratorAtHost } from '#base/own-user.ts'
import type { Run } from '../../instruments/run-cli.ts'
import { hostOutput, labReset, type NodeName } from '../../lab/lab.ts'
import { difference, lockIsFree, listFiles, listTemporaryFiles } from '../kill/leftovers.ts'
import { startEtcdDeploy } from '../kill/started.ts'
import { expectHealthy } from '../support/cluster.ts'
import { eventText, expectDone, expectProblem, summaryOf } from '../support/run-events.ts'
import { newSite, type Site } from '../support/site.ts'

const hosts: NodeName[] = ['node1', 'node2', 'node3']
/** Each test changes a setting, to give `up` something to do. `npm run test:faults` tests interruptions at every event. */
let site: Site
let placed: string[]
let changes = 0
const keys = Array.from({ length: 20 }, (_, at) => `k${at}`)

beforeAll(async () => {
  await labReset(hosts)
  site = await newSite({ nodes: hosts })
  await expectDone(site.run('up'))
  placed = await Promise.all(hosts.map(listFiles))
  await hostOutput('node1', keys.map((key) => `etcdctl put ${key} of-${key}`).join(' && '))
})

afterAll(() => site.remove())

test('a run that is killed while a member restarts leaves no backup of files after the next up', async () => {
  anotherSetting()
  const controller = startEtcdDeploy(['up', '-i', site.file, '--json'], site.env)
  await controller.printed(/"state":"stopping"/)
  // Between the events "stopping" and "healthy" the run reports nothing for about half a second.
  await sleep(250)
  controller.signal('SIGKILL')
  expect((await controller.ended).signal).toBe('SIGKILL')
  await expect.poll(() => lockIsFree('node1')).toBe(true)
  // The host finishes its script without the controller, so the next run finds a healthy member with the new settings.
  await expect
    .poll(
      () =>
        expectHealthy('node1').then(
          () => true,
          () => false,
        ),
      { timeout: 20_000 },
    )
    .toBe(true)
  const again = await site.run('up')
  expect(again.code, eventText(again)).toBe(0)
  await expectNothingLeft()
  await expectData()
})

test('of two simultaneous controllers one is refused, and its message names the holder of the lock', async () => {
  anotherSetting()
  const first = startEtcdDeploy(['up', '-i', site.file, '--json'], site.env)
  onTestFinished(() => first.signal('SIGKILL'))
  await first.printed(/"type":"lock-taken"/)
  first.signal('SIGSTOP')
  const refused = await site.run('up')
  first.signal('SIGCONT')
  expect(refused.code, eventText(refused)).toBe(3)
  expectProblem(refused, {
    code: 'cluster-locked',
    answered: expect.stringContaining(`${administratorAtHost()}, etcd-deploy up, since 20`),
  })
  expect(summaryOf(refused)).toMatchObject({ changed: [], restarted: [] })
  const done = await first.ended
  expect(done.code, done.output).toBe(0)
  await expectNothingLeft()
})

test('the lock of a killed controller is free at once', async () => {
  anotherSetting()
  const controller = startEtcdDeploy(['up', '-i', site.file, '--json'], site.env)
  await controller.printed(/"type":"lock-taken"/)
  controller.signal('SIGKILL')
  await controller.ended
  const next = await site.run('up')
  expect(next.code, eventText(next)).toBe(0)
  expect(secondsBetween(next, 'observe-end', 'lock-taken')).toBeLessThan(2)
  await expectNothingLeft()
})

test('Ctrl-C without --json prints one sentence and the next command, without a stack trace', async () => {
  anotherSetting()
  const controller = startEtcdDeploy(['up', site.file], { ...site.env, CI: '1', NO_COLOR: '1' })
  await controller.printed(/restart the member/)
  controller.signal('SIGINT')
  const { code, output } = await controller.ended
  expect(code, output).toBe(130)
  expect(output).toMatch(/interrupted \(SIGINT\)/)
  expect(output).toMatch(/run the same command again/)
  expect(output).not.toMatch(/^\s+at |Error:|node:internal/m)
  for (const host of hosts) await expect.poll(() => lockIsFree(host), { timeout: 2000 }).toBe(true)
  const again = await site.run('up')
  expect(again.code, eventText(again)).toBe(0)
  await expectNothingLeft()
  await expectData()
})

async function expectNothingLeft(): Promise<void> {
  for (const [index, host] of hosts.entries()) {
    expect(await lockIsFree(host), `the lock of ${host}`).toBe(true)
    const other = difference(placed[index], await listFiles(host))
    expect(other, `what is on ${host}: ${other.join('; ')}`).toEqual([])
  }
  expect(listTemporaryFiles(site.folder)).toEqual([])
}

async function expectData(): Promise<void> {
  const found = await hostOutput('node3', 'etcdctl get k --prefix')
  expect(found).toBe(
    keys
      .toSorted()
      .map((key) => `${key}\nof-${key}\n`)
      .join(''),
  )
  const { stdout } = { stdout: await hostOutput('node1', 'etcdctl endpoint hashkv --cluster') }
  const hashes = stdout
    .trim()
    .split('\n')
    .map((line) => line.split(', ')[1])
  expect(hashes, stdout).toHaveLength(hosts.length)
  expect(new Set(hashes).size, stdout).toBe(1)
}

function anotherSetting(): void {
  site.edit({ settings: { 'snapshot-count': 10_000 + ++changes } })
}

function secondsBetween(run: Run, ...types: ['observe-end', 'lock-taken']): number {
  const times = types.map((type) => {
    const line = run.stdout.split('\n').find((each) => each.includes(`"type":"${type}"`)) ?? '{}'
    return Date.parse((JSON.parse(line) as { time: string }).time)
  })
  return ((times[1] ?? NaN) - (times[0] ?? NaN)) / 1000
}
