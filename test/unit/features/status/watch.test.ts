import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'

import { beforeEach, expect, test, vi } from 'vitest'

import * as connect from '#host/connect.ts'
import type { Connection } from '#host/host.ts'
import { loadInventory } from '#inventory/load.ts'
import { skipSleeps, until } from '../../../clock.ts'
import { FakeCluster } from '../../cli/fake-cluster.ts'
import { inventoryFile, toldBy } from '../../cli/local-hosts.ts'

const file = inventoryFile({ tls: { mode: 'off' } })
let fake: FakeCluster
let connects: string[]
let cuts: Map<string, () => void>

beforeEach(async () => {
  skipSleeps()
  vi.stubEnv('XDG_STATE_HOME', mkdtempSync(join(tmpdir(), 'watch-')))
  fake = new FakeCluster(await loadInventory(file, { connects: false }))
  connects = []
  cuts = new Map()
  vi.spyOn(connect, 'connectAll').mockImplementation((targets) => {
    connects.push([...targets.keys()].join())
    return Promise.resolve(
      new Map([...fake.connections(targets.keys())].map(([name, made]) => [name, thatEnds(name, made)])),
    )
  })
})

function thatEnds(name: string, made: Connection): Connection {
  if (made.kind !== 'connected') return made
  const { promise: ended, resolve } = Promise.withResolvers<void>()
  cuts.set(name, resolve)
  return { ...made, host: { ...made.host, ended } }
}

function interrupt(): void {
  setImmediate(() => process.emit('SIGINT', 'SIGINT'))
}

/** The health of node2 in each printed status. */
const healthIn = (stdout: string): (string | undefined)[] =>
  stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as { members: { name: string; health: string }[] })
    .map(({ members }) => members.find(({ name }) => name === 'node2')?.health)

test('without a terminal, prints the status only after a change, and ends at Ctrl-C with exit code 130', async () => {
  const node2 = fake.hosts.get('node2')
  let printed = 0
  let begunMs = 0
  const { code, stdout, stderr } = await toldBy(['status', '-i', file, '--json', '--watch', '1s'], (all) => {
    const health = healthIn(all)
    if (health.length === printed || node2 === undefined) return
    printed = health.length
    begunMs = performance.now()
    if (health.at(-1) === 'unreachable') node2.answers = true
    else if (printed > 1) interrupt()
    else
      // Wait for several readings without a change.
      void until(() => performance.now() > begunMs + 5000).then(() => {
        node2.answers = false
        cuts.get('node2')?.()
      })
  })
  expect([code, stderr]).toEqual([130, ''])
  const health = healthIn(stdout)
  expect(health.length).toBeLessThanOrEqual(4)
  expect(health.filter((each, index) => each !== health[index - 1])).toEqual(['healthy', 'unreachable', 'healthy'])
  expect(connects[0]).toBe('node1,node2,node3')
  expect(new Set(connects.slice(1))).toEqual(new Set(['node2']))
})

test('reconnects without questions, and with the same record of failed logins', async () => {
  const { isTTY } = process.stdin
  process.stdin.isTTY = true
  let isCut = false
  await toldBy(['status', '-i', file, '--json', '--watch', '1s'], () => {
    if (!isCut) cuts.get('node2')?.()
    isCut = true
    void until(() => connects.length >= 2).then(interrupt)
  })
  process.stdin.isTTY = isTTY
  const [first, again] = vi.mocked(connect.connectAll).mock.calls.map(([, options]) => options)
  expect(first?.askPerson).toBeDefined()
  expect(again?.askPerson).toBeUndefined()
  expect(again?.attempts).toBeDefined()
  expect(again?.attempts).toBe(first?.attempts)
})

test('prints the time and the table', async () => {
  const { code, stdout } = await toldBy(['status', '--watch', file], interrupt)
  expect(code).toBe(130)
  expect(stdout).toMatch(/^\d{4}-\d\d-\d\dT.*Z\n.*prod: 3 members/)
})

test.each(['0', '500ms', '2h', 'often', '-1s'])('rejects --watch=%s', async (every) => {
  const { code, stdout, stderr } = await toldBy(['status', '-i', file, `--watch=${every}`])
  expect([code, stdout]).toEqual([2, ''])
  expect(stderr).toContain('1s to 1h')
  expect(connects).toEqual([])
})

test('accepts an inventory after --watch', async () => {
  const { code } = await toldBy(['status', '--watch', join(dirname(file), 'missing.ts')])
  expect(code).toBe(2)
})
