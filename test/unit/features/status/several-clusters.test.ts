import { beforeEach, expect, test, vi } from 'vitest'

import * as connect from '#host/connect.ts'
import { loadInventory } from '#inventory/load.ts'
import { skipSleeps } from '../../../clock.ts'
import { FakeCluster } from '../../cli/fake-cluster.ts'
import { inventoryFile, toldBy } from '../../cli/local-hosts.ts'

const clusters = ['blue', 'green', 'red'].map((cluster) => inventoryFile({ cluster, tls: { mode: 'off' } }))
const [blue = '', green = '', red = ''] = clusters
let fake: FakeCluster

beforeEach(async () => {
  skipSleeps()
  fake = new FakeCluster(await loadInventory(blue, { connects: false }))
  vi.spyOn(connect, 'connectAll').mockImplementation((targets) => Promise.resolve(fake.connections(targets.keys())))
})

test('prints one line for each cluster in the order of the arguments, also if one inventory is missing', async () => {
  const missing = `${blue}.missing.ts`
  const { code, stdout } = await toldBy(['status', green, missing, blue, red])
  expect(code).toBe(1)
  const lines = stdout.split('\n')
  expect(lines[0]).toMatch(/^CLUSTER +HEALTHY/)
  expect(lines.slice(1, 4).map((line) => line.split(/ {2,}/)[0])).toEqual(['green', 'blue', 'red'])
  expect(lines[2]).toMatch(/^blue +3\/3 +1 /)
  expect(stdout).toContain(`there is no file ${missing}`)
})

test('--json prints one object for each cluster, with its inventory', async () => {
  const { stdout, code } = await toldBy(['status', '--json', blue, `${blue}.missing.ts`])
  const objects = stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as Record<string, unknown>)
  expect(code).toBe(1)
  expect(objects).toMatchObject([
    { type: 'status', cluster: 'blue', inventory: blue },
    { type: 'error', error: { exitCode: 2 }, inventory: `${blue}.missing.ts` },
  ])
})

test('reports an unreachable host below the table, with the command for details', async () => {
  const node2 = fake.hosts.get('node2')
  if (node2 !== undefined) node2.answers = false
  const { stdout } = await toldBy(['status', blue, red])
  expect(stdout).toContain('2 clusters, 2 with problems:')
  expect(stdout).toMatch(new RegExp(`✖ red: .*\\(etcd-deploy status ${red}\\)`))
})

test.each([
  ['--watch', '5s'],
  ['-i', 'inventory.ts'],
])('%s is rejected with several inventories', async (...option) => {
  const { code, stderr } = await toldBy(['status', blue, red, ...option])
  expect([code, stderr]).toEqual([2, expect.stringContaining('✖')])
  expect(connect.connectAll).not.toHaveBeenCalled()
})
