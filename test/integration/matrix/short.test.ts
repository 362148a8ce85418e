import { expect, onTestFinished, test } from 'vitest'

import { problemsOf, problemText, stoppedMembers, summaryOf } from '../support/run-events.ts'
import { cases } from '../support/tier.ts'
import { nameOf, shortCells } from './cells.ts'
import { Controller } from './controller.ts'
import { expectServing } from './expect-serving.ts'
import { whyImpossible } from './hosts.ts'
import { changeSettings, formCluster, repeatUp } from './up.ts'

test.for(cases(shortCells.slice(0, 1), shortCells.slice(1)).map((cell) => [nameOf(cell), cell] as const))(
  'up forms a cluster, repeats without changes and applies new settings: %s',
  { timeout: 1_800_000 },
  async ([, cell], { skip }) => {
    const impossible = await whyImpossible(cell)
    skip(impossible !== undefined, impossible)
    const controller = await Controller.of(cell)
    onTestFinished(() => controller.cleanUp(), 300_000)
    await formCluster(controller)
    await repeatUp(controller)
    if (cell.auth === 'none') await meetForeignAuthentication(controller)
    await changeSettings(controller)
    await expectServing(controller, cell.auth === 'users')
  },
)

/** Somebody turns authentication on by hand. With mutual TLS etcd-deploy is etcd's user root, and otherwise it has no login. */
async function meetForeignAuthentication(controller: Controller): Promise<void> {
  await controller.etcdctl('user add root:of-the-test')
  await controller.etcdctl('auth enable')
  if (controller.cell.tls === 'mutual') {
    await repeatUp(controller)
    await controller.run('status')
    return void (await controller.etcdctl('auth disable'))
  }
  controller.edit({ settings: { 'quota-backend-bytes': '4GiB' } })
  const refused = await controller.call('up', ['--json'], { codes: [1] })
  expect(refused.seconds).toBeLessThan(30)
  expect(problemText(refused)).toMatch(/auth/)
  expect(problemText(refused)).toMatch(/client certificate.*mutual/s)
  expect(problemsOf(refused).every(({ stack }) => stack === undefined)).toBe(true)
  expect(stoppedMembers(refused)).toEqual([])
  expect(summaryOf(refused)).toMatchObject({ changed: [] })
  await controller.etcdctl('--user root:of-the-test auth disable')
}
