import { PassThrough } from 'node:stream'

import { beforeEach, expect, test } from 'vitest'

import type { RunEvent } from '#engine/events.ts'
import { noColors } from '#ui/colors.ts'
import type { Renderer } from '#ui/renderer.ts'
import { terminalRenderer } from '#ui/terminal/renderer.ts'
import { clean } from '#ui/text.ts'
import { usualRelease } from '../../../lab/releases/versions.ts'

let written: string
let renderer: Renderer
let stream: NodeJS.WriteStream

beforeEach(() => {
  written = ''
  const fake = Object.assign(new PassThrough(), { isTTY: true, columns: 80, rows: 24 })
  fake.on('data', (chunk: Buffer) => (written += chunk.toString()))
  stream = fake as unknown as NodeJS.WriteStream
  const pipe = new PassThrough() as unknown as NodeJS.WriteStream
  renderer = terminalRenderer({ stream, other: pipe, colors: noColors })
})

const summary = {
  durationMs: 1000,
  changed: ['node1'],
  restarted: [],
  unchanged: [],
  unreachable: [],
  commands: {},
  bytesSent: {},
}
const begin: RunEvent = { type: 'run-begin', command: 'up', cluster: 'prod', version: usualRelease, nodes: ['node1'] }
const change = { id: 'c1', host: 'node1', what: 'write unit' }

function play(...events: RunEvent[]): void {
  for (const event of events) renderer.emit(event)
}

async function isDrawn(picture: RegExp): Promise<void> {
  await expect.poll(() => written, { interval: 20 }).toMatch(picture)
}

/** Returns the permanent lines on the screen, without the live view, which has been removed. */
async function screen(): Promise<string[]> {
  await renderer.close()
  // oxlint-disable-next-line no-control-regex
  const kept = written.split(/\u001b\[\?25h/).map((part) => part.split(/\u001b\[\?25l/)[0] ?? '')
  return clean(kept.join(''))
    .split('\n')
    .filter((line) => line.trim() !== '')
}

test('after a run, its heading, stages and summary remain, and the cursor is visible', async () => {
  play(
    begin,
    { type: 'stage-begin', stage: 'Files' },
    { type: 'wave', number: 1, changes: [{ ...change, why: 'missing' }] },
    { type: 'change-begin', ...change, why: 'missing' },
  )
  await isDrawn(/[⠋-⠿] node1 {2}write unit/)
  play(
    { type: 'change-end', ...change, outcome: 'done', durationMs: 10 },
    { type: 'stage-end', stage: 'Files', outcome: 'reached' },
    { type: 'run-end', exitCode: 0, summary },
  )
  const lines = await screen()
  expect(lines).toEqual([
    `etcd-deploy up  prod · etcd ${usualRelease} · 1 host`,
    expect.stringMatching(/^✔ Files {2}node1 {2}write unit +\d+\.\d s$/),
    '✔ Done in 1.0 s',
    '  1 host changed: node1',
  ])
  expect(written.lastIndexOf('\u001b[?25h')).toBeGreaterThan(written.lastIndexOf('\u001b[?25l'))
})

test.each([
  ['run chrony', ['-QUOTA=2', '+QUOTA=8']],
  ['member add', []],
])('of the same diff on several hosts, %s shows %j', async (command, shown) => {
  const diff = '-QUOTA=2\n+QUOTA=8\n'
  const other = { id: 'c2', host: 'node2', what: 'write unit' }
  play(
    { ...begin, command },
    { type: 'stage-begin', stage: 'Files' },
    {
      type: 'wave',
      number: 1,
      changes: [
        { ...change, why: 'differs' },
        { ...other, why: 'differs' },
      ],
    },
    { type: 'change-begin', ...change, why: 'differs', diff },
    { type: 'change-begin', ...other, why: 'differs', diff },
    { type: 'stage-end', stage: 'Files', outcome: 'failed' },
  )
  const lines = await screen()
  expect(lines.filter((line) => line.includes('QUOTA'))).toEqual(shown)
})

test('the live view is hidden during a question', async () => {
  play(begin, { type: 'observe-begin', hosts: ['node1'] })
  await isDrawn(/Reading the hosts/)
  await renderer.aside(async () => {
    const before = written
    stream.write('Trust it? ')
    await new Promise((resolve) => setTimeout(resolve, 250))
    expect(written).toBe(`${before}Trust it? `)
    stream.write('\n')
  })
  const lines = await screen()
  expect(lines).toContain('Trust it? ')
})

test.each([[[]], [[{ type: 'stage-begin', stage: 'Files' }]]] satisfies [RunEvent[]][])(
  'notes and warnings are on the screen before a question, and only once: %j',
  async (before) => {
    play(begin, ...before, { type: 'note', message: 'found node1' }, { type: 'warning', message: 'v2 keys are lost' })
    await renderer.aside(() => Promise.resolve(stream.write('Go on? yes\n')))
    const lines = (await screen()).filter((line) => !line.includes('Files'))
    expect(lines.slice(1)).toEqual(['· found node1', '⚠ v2 keys are lost', 'Go on? yes'])
  },
)

test('finished steps are on the screen before a question, and running ones after it', async () => {
  play(
    begin,
    { type: 'task-begin', id: 'a', what: 'save a snapshot' },
    { type: 'task-end', id: 'a', what: 'save a snapshot', outcome: 'done', durationMs: 1 },
    { type: 'task-begin', id: 'b', what: 'log in' },
  )
  await renderer.aside(() => Promise.resolve(stream.write('Go on? yes\n')))
  play({ type: 'task-end', id: 'b', what: 'log in', outcome: 'done', durationMs: 1 })
  const lines = (await screen()).map((line) => line.replace(/ +\d+\.\d s$/, ''))
  expect(lines.slice(1)).toEqual(['✔ save a snapshot', 'Go on? yes', '✔ log in'])
})

test('a finished wave names a file once, also if one host got more files than the other', async () => {
  const changes = ['install a', 'install a, b'].map((what, n) => ({ id: `c${n}`, host: `node${n}`, what, why: '' }))
  play({ type: 'wave', number: 1, changes })
  for (const each of changes) play({ type: 'change-end', ...each, outcome: 'done', durationMs: 1 })
  expect(await screen()).toEqual([expect.stringMatching(/^✔ 2 hosts {2}install a, b +\d/)])
})

test('a failed run shows the interrupted step, and questions still work afterwards', async () => {
  play(begin, { type: 'task-begin', id: 't', what: 'Make certificates' })
  await renderer.close()
  expect(await renderer.aside(() => Promise.resolve('answer'))).toBe('answer')
  expect(clean(written)).toContain('◼ Make certificates')
})

test('a command that only reads prints no heading and no summary', async () => {
  play({ ...begin, command: 'status' }, { type: 'run-end', exitCode: 0, summary })
  expect(await screen()).toEqual([])
})
