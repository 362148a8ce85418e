import { beforeEach, describe, expect, test } from 'vitest'

import { suggest } from '#base/suggest.ts'
import type { RunEvent } from '#engine/events.ts'
import { noColors } from '#ui/colors.ts'
import { newBlock, type Block } from '#ui/terminal/block.ts'
import type { ScreenContext } from '#ui/terminal/row.ts'
import { updateBlock } from '#ui/terminal/update-block.ts'
import { view } from '#ui/terminal/view.ts'
import { widthOf } from '#ui/text.ts'
import { cpuStopwatch } from '../../../clock.ts'

const MiB = 2 ** 20
const nodes = ['node1', 'node2', 'node3']
let block: Block
let nowMs: number
beforeEach(() => {
  nowMs = 0
  block = newBlock(nowMs)
})

function at(ms: number, ...events: RunEvent[]): void {
  nowMs = ms
  for (const event of events) updateBlock(block, event, nowMs)
}

function seen(screen: Partial<ScreenContext> = {}): string[] {
  return view(block, { columns: 81, rows: 24, nowMs, colors: noColors, isLast: false, ...screen })
}

/** Replaces the space before the right edge by a bar. */
function texts(screen: Partial<ScreenContext> = {}): string[] {
  return seen(screen).map((line) => line.replace(/(\S) {3,}/g, '$1 | '))
}

test('a printed note keeps a path that is longer than a line', () => {
  const path = `/${'directory/'.repeat(12)}saved.db`
  at(0, { type: 'note', message: `snapshot saved: ${path}` })
  expect(seen({ isLast: true })).toContain(`  ${path}`)
})

const wave = (number: number, what: string[], hosts = nodes): RunEvent => ({
  type: 'wave',
  number,
  changes: hosts.flatMap((host) => what.map((each) => ({ id: `${each}@${host}`, host, what: each, why: 'differs' }))),
})
const begin = (host: string, what: string): RunEvent => ({
  type: 'change-begin',
  id: `${what}@${host}`,
  host,
  what,
  why: 'differs',
})
const end = (host: string, what: string, error?: string): RunEvent => ({
  type: 'change-end',
  id: `${what}@${host}`,
  host,
  what,
  durationMs: 0,
  ...(error === undefined ? { outcome: 'done' } : { outcome: 'failed', error: { message: error } }),
})
const progress = (host: string, what: string, more: object): RunEvent => ({
  type: 'progress',
  id: `${what}@${host}`,
  host,
  what,
  ...more,
})
const read = (...lost: string[]): RunEvent => ({
  type: 'observe-end',
  hosts: nodes.map((host) => ({ host, reached: !lost.includes(host), durationMs: 300 })),
})

describe('outside of stages', () => {
  test('the first observation of the hosts remains visible, later ones are removed', () => {
    at(0, { type: 'observe-begin', hosts: nodes })
    expect(texts()).toEqual(['⠋ Reading the hosts  node1, node2, node3'])
    at(900, read())
    expect(texts()).toEqual(['✔ Hosts read  node1, node2, node3 | 0.9 s'])
    at(1000, { type: 'observe-begin', hosts: nodes })
    expect(seen()).toHaveLength(2)
    at(1300, read())
    expect(seen()).toHaveLength(1)
  })

  test('unreachable hosts remain visible', () => {
    at(0, { type: 'observe-begin', hosts: nodes })
    at(900, read('node2', 'node3'))
    expect(texts()).toEqual(['! Could not read  node2, node3 | 0.9 s'])
  })

  test('an unreachable host is shown once, and again only if it has answered meanwhile', () => {
    const counts = [['node3'], ['node3'], [], ['node3']].map((lost) => {
      at(0, { type: 'observe-begin', hosts: nodes }, read(...lost))
      return seen().length
    })
    expect(counts).toEqual([1, 1, 1, 2])
  })

  test('a download shows its bytes and the remaining time', () => {
    at(0, { type: 'task-begin', id: 'd', what: 'Download etcd' })
    at(100, { type: 'progress', id: 'd', host: '', what: 'Download etcd', done: 0, total: 20 * MiB, unit: 'bytes' })
    at(2100, {
      type: 'progress',
      id: 'd',
      host: '',
      what: 'Download etcd',
      done: 5 * MiB,
      total: 20 * MiB,
      unit: 'bytes',
    })
    // A quarter took two seconds, and three quarters remain.
    expect(texts()).toEqual(['⠙ Download etcd  ━━━━━─────────────── | 5.0 of 20.0 MiB, 6 s left'])
    at(8100, { type: 'task-end', id: 'd', what: 'Download etcd', outcome: 'done', durationMs: 8100 })
    expect(texts()).toEqual(['✔ Download etcd  20.0 MiB | 8.1 s'])
  })

  test('warnings are shown completely below the steps, with the next step', () => {
    const message =
      'the clock of this host is ahead of the others by more than a second and certificates may not be valid yet'
    at(0, { type: 'warning', host: 'node2', message, next: ['Start chrony.'] })
    at(0, { type: 'task-begin', id: 'p', what: 'Make certificates' })
    expect(texts()).toEqual([
      '⠋ Make certificates',
      '⚠ node2: the clock of this host is ahead of the others by more than a second and',
      '  certificates may not be valid yet',
      '  Start chrony.',
    ])
  })

  test('the commands of a warning are not wrapped in the end, so that they can be pasted', () => {
    const next = [`test -e ${'/a '.repeat(200)}&&`, '  rm /b']
    at(0, { type: 'warning', message: 'not cleaned up', next })
    expect(seen({ isLast: true })).toEqual(['⚠ not cleaned up', ...next.map((line) => `  ${line}`)])
  })

  test('a command at the end of a long note gets a line of its own', () => {
    const command = suggest`snapshot restore --replace /${'a'.repeat(80)}.db`
    at(0, { type: 'note', message: 'apply it: etcd-deploy up' }, { type: 'note', message: `to undo it: ${command}` })
    expect(seen({ isLast: true })).toEqual(['· apply it: etcd-deploy up', '· to undo it:', `  ${command}`])
  })
})

describe('in a stage', () => {
  beforeEach(() => {
    block = newBlock(0, 'Start')
  })

  test('each host has a row with its current change and state', () => {
    at(0, wave(1, ['write unit', 'start etcd']), begin('node1', 'write unit'), begin('node2', 'write unit'))
    at(500, end('node1', 'write unit'), begin('node1', 'start etcd'))
    at(1000, progress('node1', 'start etcd', { state: 'waiting for peers' }))
    expect(texts()).toEqual([
      '⠋ Start',
      '  ⠋ node1  start etcd  waiting for peers',
      '  ⠋ node2  write unit',
      '  · node3  write unit, start etcd',
    ])
    at(1500, progress('node1', 'start etcd', { state: 'healthy' }), end('node1', 'start etcd'))
    expect(texts()[1]).toBe('  ✔ node1  write unit, start etcd  healthy | 1.5 s')
  })

  test('a finished wave is shown in one line, and so is a finished stage with one wave', () => {
    at(0, wave(1, ['start etcd']), ...nodes.map((host) => begin(host, 'start etcd')))
    at(4000, ...nodes.map((host) => end(host, 'start etcd')))
    expect(texts()).toEqual(['⠋ Start | 4 s', '  ✔ 3 hosts  start etcd | 4.0 s'])
    at(4200, { type: 'stage-end', stage: 'Start', outcome: 'reached' })
    expect(texts({ isLast: true })).toEqual(['✔ Start  3 hosts  start etcd | 4.2 s'])
  })

  test('a finished stage shows each of its waves', () => {
    at(0, wave(1, ['restart etcd'], ['node2']), begin('node2', 'restart etcd'))
    at(2000, end('node2', 'restart etcd'), wave(2, ['restart etcd'], ['node1']), begin('node1', 'restart etcd'))
    at(5000, end('node1', 'restart etcd'), { type: 'stage-end', stage: 'Start', outcome: 'reached' })
    expect(texts({ isLast: true })).toEqual([
      '✔ Start | 5.0 s',
      '  ✔ node2  restart etcd | 2.0 s',
      '  ✔ node1  restart etcd | 3.0 s',
    ])
  })

  test('a failure is shown with its reason, and the other hosts keep their rows', () => {
    at(0, wave(1, ['start etcd']), ...nodes.map((host) => begin(host, 'start etcd')))
    at(
      1000,
      end('node1', 'start etcd'),
      end('node2', 'start etcd', 'the peer port is taken'),
      end('node3', 'start etcd'),
    )
    at(1000, { type: 'stage-end', stage: 'Start', outcome: 'failed' })
    expect(texts({ isLast: true })).toEqual([
      '✖ Start | 1.0 s',
      '  ✔ node1  start etcd | 1.0 s',
      '  ✖ node2  start etcd  the peer port is taken | 1.0 s',
      '  ✔ node3  start etcd | 1.0 s',
    ])
  })

  test('an interrupted change is marked and shows no remaining time', () => {
    at(0, wave(1, ['install'], ['node1']), begin('node1', 'install'))
    at(0, progress('node1', 'install', { done: 0, total: 100 * MiB }))
    at(2000, progress('node1', 'install', { done: 50 * MiB, total: 100 * MiB }))
    expect(texts({ isLast: true })).toEqual(['◼ Start', '  ◼ node1  install  50.0 of 100 MiB'])
  })

  describe('bytes and the remaining time', () => {
    const long = 'push etcd 3.6.18, write /etc/etcd/etcd.env, /etc/systemd/system/etcd.service'

    test('are at the right edge, even after a long text', () => {
      at(0, wave(1, [long], ['node1']), begin('node1', long), progress('node1', long, { done: 0, total: 61 * MiB }))
      at(20_000, progress('node1', long, { done: 12.5 * MiB, total: 61 * MiB }))
      const [, line = ''] = seen({ columns: 80 })
      expect(line).toMatch(/^ {2}⠋ node1 {2}push etcd 3\.6\.18, write.*… {2,}12\.5 of 61\.0 MiB, 1 min 18 s left$/)
      expect(widthOf(line)).toBe(79)
    })

    test('the progress bar is shown completely or not at all', () => {
      const halves = (columns: number) => /[━─]+/.exec(seen({ columns })[1] ?? '')?.[0].length
      at(0, wave(1, ['push etcd'], ['node1']), begin('node1', 'push etcd'))
      at(0, progress('node1', 'push etcd', { done: 0, total: 61 * MiB }))
      at(2000, progress('node1', 'push etcd', { done: 12.5 * MiB, total: 61 * MiB }))
      expect(halves(80)).toBe(20)
      block.lines[0]!.rows[0]!.changes[0]!.what = 'push etcd 3.6.18 and etcdutl'
      expect(halves(80)).toBeUndefined()
    })

    test.each([61 * MiB, 61 * MiB - 9000])('after %d bytes of 61 MiB, the row shows `finishing`', (done) => {
      at(0, wave(1, ['push etcd'], ['node1']), begin('node1', 'push etcd'))
      at(0, progress('node1', 'push etcd', { done: 0, total: 61 * MiB }))
      at(4000, progress('node1', 'push etcd', { done, total: 61 * MiB }))
      for (const ms of [4000, 9000]) {
        nowMs = ms
        expect(texts()[1]).toMatch(/ 61\.0 MiB, finishing$/)
      }
    })
  })

  test('a pause shows what the user must do', () => {
    at(0, { type: 'pause', stage: 'Trust both', message: 'hand out the bundle' })
    expect(texts()[1]).toBe('  ◼ paused: now hand out the bundle (last stage done: Trust both)')
  })
})

describe('the live view', () => {
  const long = 'write a file whose name is much longer than anyone would like it to be, really'

  beforeEach(() => {
    block = newBlock(0, 'Files')
    const hosts = Array.from({ length: 7 }, (_, index) => `node${index + 1}`)
    at(0, wave(1, [long], hosts), ...hosts.map((host) => begin(host, long)))
    for (const host of hosts) at(0, progress(host, long, { done: 0, total: 61 * MiB }))
    for (const host of hosts) at(3000, progress(host, long, { done: 20 * MiB, total: 61 * MiB }))
    for (const host of hosts.slice(0, 5)) at(3000, end(host, long))
  })

  test.each([20, 30, 44, 60, 81, 200])('fits into %d columns', (columns) => {
    for (const line of seen({ columns })) expect(widthOf(line)).toBeLessThan(Math.max(columns, 21))
  })

  test.each([3, 5, 8])('fits into %d rows, and omits finished steps first', (rows) => {
    const lines = seen({ rows })
    expect(lines.length).toBeLessThan(rows)
    expect(lines[0]).toContain('Files')
    if (rows === 8) expect(lines.filter((line) => line.includes('⠋ node'))).toHaveLength(2)
  })

  test('shows the text of a host in one row, without terminal escapes', () => {
    block = newBlock(0)
    at(0, { type: 'task-begin', id: 't', what: 'a\nb\u001b[2J\u001b]0;title\u0007' })
    expect(texts()).toEqual(['⠋ a b'])
  })
})

test('finished tasks share one line, and a failed one keeps its own', () => {
  for (const [id, outcome] of [
    ['test', 'done'],
    ['save', 'done'],
    ['copy', 'failed'],
  ] as const) {
    at(nowMs, { type: 'task-begin', id, what: id })
    at(nowMs + 1000, { type: 'task-end', id, what: id, outcome, durationMs: 1000 })
  }
  expect(texts({ isLast: true })).toEqual(['✔ test, save | 2.0 s', '✖ copy | 1.0 s'])
})

test('a wave with the changes of thousands of users is shown at once', () => {
  const whats = Array.from({ length: 8000 }, (_, index) => `create the user ${index}`)
  const cpuMs = cpuStopwatch()
  at(0, wave(1, whats, ['node1']))
  expect(texts()[0]).toContain('create the user 0, create the user 1')
  expect(cpuMs()).toBeLessThan(500)
})

test('a task that several hosts need at once has one line, which ends', () => {
  const task = { id: 'binaries', what: 'get etcd' }
  at(0, ...nodes.map((): RunEvent => ({ type: 'task-begin', ...task })))
  at(1000, ...nodes.map((): RunEvent => ({ type: 'task-end', ...task, outcome: 'done', durationMs: 1000 })))
  expect(texts({ isLast: true })).toEqual(['✔ get etcd | 1.0 s'])
})

test('the same warning of all hosts is shown once', () => {
  at(0, ...nodes.map((host): RunEvent => ({ type: 'warning', host, message: 'slow disk', next: ['move the data'] })))
  expect(seen({ isLast: true })).toEqual(['⚠ node1, node2, node3: slow disk', '  move the data'])
})

test('a row that is too long ends after a word', () => {
  at(0, { type: 'task-begin', id: 't', what: 'install the certificates of the members' })
  expect(seen({ columns: 25 })).toEqual(['⠋ install the …'])
})
