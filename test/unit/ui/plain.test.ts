import { beforeEach, expect, onTestFinished, test, vi } from 'vitest'

import { Secret } from '#base/secret.ts'
import type { RunEvent } from '#engine/events.ts'
import { noColors } from '#ui/colors.ts'
import { jsonLine } from '#ui/json.ts'
import { plainRenderer } from '#ui/plain.ts'
import { usualRelease } from '../../lab/releases/versions.ts'

let nowMs = 0
let text = ''
beforeEach(() => {
  nowMs = Date.parse('2026-03-01T12:00:00.500Z')
  text = ''
})

function play(events: RunEvent[], verbose = false): string[] {
  const renderer = plainRenderer((line) => (text += line), { colors: noColors, verbose, now: () => nowMs })
  for (const event of events) renderer.emit(event)
  return text.split('\n').slice(0, -1)
}

const begin = { type: 'run-begin' as const, command: 'up', cluster: 'prod', version: usualRelease, nodes: ['node1'] }
const summary = {
  durationMs: 1000,
  changed: [],
  restarted: [],
  unchanged: ['node1'],
  unreachable: [],
  commands: {},
  bytesSent: {},
}

test('every event is one line with its time', () => {
  const change = { id: 'c1', host: 'node1', what: 'write unit' }
  const lines = play([
    begin,
    { type: 'change-begin', ...change, why: 'differs', takesDown: 'node1' },
    { type: 'change-end', ...change, outcome: 'failed', durationMs: 1200, error: { message: 'disk\nfull\u001b[2J' } },
    {
      type: 'observe-end',
      hosts: [
        { host: 'node1', reached: true, durationMs: 1 },
        { host: 'node2', reached: false, durationMs: 1 },
      ],
    },
    { type: 'warning', host: 'node1', message: 'clock is ahead', next: ['Start chrony.'] },
  ])
  expect(lines).toEqual([
    `2026-03-01T12:00:00Z up prod: etcd ${usualRelease}, 1 host: node1`,
    '2026-03-01T12:00:00Z node1: write unit (differs), takes node1 down',
    '2026-03-01T12:00:00Z node1: write unit: failed after 1.2 s: disk full',
    '2026-03-01T12:00:00Z could not read node2',
    '2026-03-01T12:00:00Z warning: node1: clock is ahead',
    '    Start chrony.',
  ])
})

test('a warning keeps its end, and its commands can be pasted', () => {
  const message = `${'long '.repeat(200)}end`
  const next = ['as root:', `  test -e /${'a'.repeat(600)} &&`, '    rm /b']
  expect(play([{ type: 'warning', message, next }])).toEqual([
    `2026-03-01T12:00:00Z warning: ${message}`,
    ...next.map((line) => `    ${line}`),
  ])
})

test('bytes are shown with the time left after five seconds and then every ten, and new states immediately', () => {
  const renderer = plainRenderer((line) => (text += line.replace(/^\S+ /, '')), {
    colors: noColors,
    verbose: false,
    now: () => nowMs,
  })
  const bytes = (done: number) =>
    renderer.emit({ type: 'progress', id: 'd', host: '', what: 'Download', done, total: 22 * 2 ** 20, unit: 'bytes' })
  const state = (value: string) =>
    renderer.emit({ type: 'progress', id: 's', host: 'node1', what: 'start etcd', state: value })
  for (let second = 0; second < 21; second += 1) {
    bytes(second * 2 ** 20)
    state(second < 5 ? 'starting' : 'healthy')
    nowMs += 1000
  }
  expect(text.split('\n')).toEqual([
    'node1: start etcd: starting',
    'Download: 5.0 of 22.0 MiB, 17 s left',
    'node1: start etcd: healthy',
    'Download: 15.0 of 22.0 MiB, 7 s left',
    '',
  ])
})

test('a state in which only numbers change is shown every ten seconds', () => {
  const renderer = plainRenderer((line) => (text += line.replace(/^\S+ /, '')), {
    colors: noColors,
    verbose: false,
    now: () => nowMs,
  })
  const event = { type: 'progress', id: 'p', host: 'node1', what: 'make node4 a voter' } as const
  for (let second = 0; second < 25; second += 1) {
    renderer.emit({ ...event, state: `catching up: ${second * 100} of 5000 entries (${second * 2} %)` })
    nowMs += 1000
  }
  expect(text.split('\n')).toEqual([
    'node1: make node4 a voter: catching up: 0 of 5000 entries (0 %)',
    'node1: make node4 a voter: catching up: 1000 of 5000 entries (20 %)',
    'node1: make node4 a voter: catching up: 2000 of 5000 entries (40 %)',
    '',
  ])
})

test('a step of eight minutes needs few lines', () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const lines: string[] = []
  const renderer = plainRenderer((line) => void lines.push(line), { colors: noColors, verbose: false })
  renderer.emit({ type: 'task-begin', id: 't', what: 'compare' })
  vi.advanceTimersByTime(480_000)
  void renderer.close()
  expect(lines.length).toBeGreaterThanOrEqual(8)
  expect(lines.length).toBeLessThan(15)
})

test('a step without progress is shown as running until it ends', () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const renderer = plainRenderer((line) => (text += line.replace(/^\S+ /, '')), { colors: noColors, verbose: false })
  renderer.emit({ type: 'task-begin', id: 't', what: 'compare' })
  vi.advanceTimersByTime(20_000)
  renderer.emit({ type: 'task-end', id: 't', what: 'compare', outcome: 'done', durationMs: 20_000 })
  vi.advanceTimersByTime(60_000)
  void renderer.close()
  expect(text).toBe('compare: still running after 7 s\ncompare: still running after 19 s\ndone: compare\n')
})

test.each([
  ['up', false, []],
  ['up', true, ['  -a', '  +b']],
  ['run chrony', false, ['  -a', '  +b']],
])('of a diff, %s with verbose %s shows %j', (command, verbose, shown) => {
  const change = { id: 'c', host: 'node1', what: 'restart', why: 'differs', takesDown: 'node1', diff: '-a\n+b\n' }
  expect(
    play(
      [
        { ...begin, command },
        { type: 'change-begin', ...change },
      ],
      verbose,
    ).slice(2),
  ).toEqual(shown)
})

test('commands are shown only with --verbose', () => {
  const command: RunEvent = { type: 'command', host: 'node1', what: 'read the host', durationMs: 310, code: 2 }
  expect(play([command])).toEqual([])
  expect(play([command], true)[0]).toContain('node1: ran "read the host" in 0.3 s, exit status 2')
})

test('a run ends with a summary, unless the command only reads', () => {
  const end: RunEvent = { type: 'run-end', exitCode: 0, summary }
  expect(play([begin, end]).at(-2)).toContain('Nothing to change')
  text = ''
  expect(play([{ ...begin, command: 'status' }, end])).toHaveLength(1)
})

test('JSON lines contain version, time and event, and secrets are redacted', () => {
  const stray = { ...begin, password: new Secret('hunter2') }
  const line = jsonLine(stray, new Date(nowMs))
  expect(line.endsWith('\n')).toBe(true)
  expect(JSON.parse(line)).toEqual({ v: 1, time: '2026-03-01T12:00:00.500Z', ...begin, password: '[redacted]' })
})

/** One wave in which all three hosts get each of these changes. */
function waveOf(...kinds: { what: string; why: string }[]) {
  const changes = kinds.flatMap((kind) =>
    ['node1', 'node2', 'node3'].map((host) => ({ id: `${host} ${kind.what}`, host, ...kind })),
  )
  const ran = changes.map(({ why, ...change }, index): RunEvent[] => [
    { type: 'change-begin', ...change, why },
    { type: 'progress', ...change, state: 'working' },
    { type: 'change-end', ...change, outcome: 'done', durationMs: 100 * (index + 1) },
  ])
  return { changes, wave: { type: 'wave', number: 1, changes } satisfies RunEvent, ran }
}

const withoutTime = (lines: string[]): string[] => lines.map((line) => line.replace(/^\S+ /, ''))
const push = { what: 'push etcd', why: '/opt/etcd/bin/etcd missing, /opt/etcd/bin/etcdctl missing' }

test('a log has one line for the same change on all hosts, and the details only with --verbose', () => {
  const { wave, ran } = waveOf(push, { what: 'install certificates', why: 'they expire in 3 days' })
  const events: RunEvent[] = [
    { type: 'observe-begin', hosts: ['node1'] },
    { type: 'observe-end', hosts: [{ host: 'node1', reached: true, durationMs: 1 }] },
    { type: 'lock-taken', hosts: ['node1'] },
    { type: 'stage-begin', stage: 'files' },
    wave,
    ...ran.flat(),
    { type: 'stage-end', stage: 'files', outcome: 'reached' },
    { type: 'lock-released', hosts: ['node1'] },
  ]
  expect(withoutTime(play(events))).toEqual([
    'stage: files',
    'done on node1, node2, node3: push etcd; install certificates',
  ])
  text = ''
  const all = withoutTime(play(events, true))
  expect(all).toHaveLength(events.length)
  expect(all).toContain(`node2: push etcd (${push.why})`)
})

test('a long list of changes is cut only if their stage has succeeded', () => {
  const { wave, ran } = waveOf(...Array.from({ length: 20 }, (_, index) => ({ what: `change ${index}`, why: '' })))
  const inStage = (outcome: 'reached' | 'failed'): RunEvent[] => [
    { type: 'stage-begin', stage: 'files' },
    wave,
    ...ran.flat(),
    { type: 'stage-end', stage: 'files', outcome },
  ]
  expect(play(inStage('reached')).at(-1)).toMatch(/change 6; and 13 more$/)
  expect(play(inStage('failed')).at(-2)).toMatch(/change 19$/)
  expect(play([wave, ...ran.flat()]).at(-1)).toMatch(/change 19$/)
})

test('after a failure, the log names only the hosts on which the change is done', () => {
  const { wave, ran } = waveOf(push)
  const failed: RunEvent = {
    type: 'change-end',
    id: 'node2 push etcd',
    host: 'node2',
    what: push.what,
    outcome: 'failed',
    durationMs: 200,
  }
  const end: RunEvent = { type: 'stage-end', stage: 'files', outcome: 'failed' }
  expect(withoutTime(play([wave, ...(ran[0] ?? []), failed, ...(ran[2] ?? []), end]))).toEqual([
    'done on node1: push etcd',
    'node2: push etcd: failed after 0.2 s',
    'done on node3: push etcd',
    'stage failed: files',
  ])
})

test('a change that stops a member has one line, at its beginning', () => {
  const change = { id: 'r', host: 'node1', what: 'restart' }
  const planned = { ...change, why: 'a setting differs', takesDown: 'node1' }
  const lines = play([
    { type: 'wave', number: 1, changes: [planned] },
    { type: 'change-begin', ...planned },
    { type: 'progress', ...change, state: 'stopping' },
    { type: 'change-end', ...change, outcome: 'done', durationMs: 900 },
  ])
  expect(withoutTime(lines)).toEqual(['node1: restart (a setting differs), takes node1 down'])
})

test('a log shows what a slow change or a slow reading waits for', () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const renderer = plainRenderer((line) => (text += line.replace(/^\S+ /, '')), { colors: noColors, verbose: false })
  renderer.emit({ type: 'observe-begin', hosts: ['node1'] })
  vi.advanceTimersByTime(8000)
  renderer.emit({ type: 'observe-end', hosts: [] })
  const { wave, ran } = waveOf(push)
  for (const event of [wave, ...ran.flatMap((events) => events.slice(0, 2))]) renderer.emit(event)
  vi.advanceTimersByTime(8000)
  expect(text).toBe(
    'reading node1: still running after 7 s\nnode1, node2, node3: push etcd: still running after 7 s: working\n',
  )
})
