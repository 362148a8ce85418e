import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'

import { afterAll, describe, expect, test } from 'vitest'

import type { RunEvent } from '#engine/events.ts'
import { advanceWhen, stopClock } from '../../clock.ts'
import { countEvents, eventOnLine } from '../../instruments/kill-events.ts'
import { runEtcdDeploy } from '../../instruments/run-cli.ts'

const folder = mkdtempSync(join(tmpdir(), 'kill-switch-'))
afterAll(() => rmSync(folder, { recursive: true }))

/** Replaces etcd-deploy. It prints two stages with two changes each, and events that are not counted. It also logs each event to a file. */
const standIn = join(folder, 'stand-in.mjs')
writeFileSync(
  standIn,
  `
  import { appendFileSync, writeFileSync } from 'node:fs'
  const trace = process.env.TRACE
  writeFileSync(trace, '')
  const tell = (type, more = {}) => {
    process.stdout.write(JSON.stringify({ v: 1, type, ...more }) + '\\n')
    appendFileSync(trace, type + '\\n')
  }
  process.on('SIGINT', () => { tell('lock-released'); process.exit(130) })
  process.stdout.write('not an event\\n{"neither": 1}\\n{"nor this"\\n')
  tell('lock-taken')
  for (const stage of ['one', 'two']) {
    tell('stage-begin', { stage })
    for (const id of ['a', 'b']) {
      tell('change-begin', { id })
      tell('progress', { id, what: 'change-begin' })
      await new Promise((resolve) => setTimeout(resolve, 5))
      tell('change-end', { id })
    }
    tell('note', { message: 'stage-end' })
    // This prints two events in one write, and one event in two writes.
    process.stdout.write('{"type":"stage-end"}\\n{"type":"record-written"}\\n{"type":"record')
    process.stdout.write('-removed"}\\n')
  }
  tell('lock-released')
  console.error(process.argv.slice(2).join(' '), await new Response(process.stdin).text())
  process.exitCode = 7
  `,
)

const timeoutMs = 100_000
const trace = join(folder, 'trace')
const runStandIn = (options: { killAt?: number; signal?: 'SIGKILL' | 'SIGINT'; input?: string } = {}) =>
  runEtcdDeploy(['up', '--json'], { program: standIn, env: { TRACE: trace }, timeoutMs, ...options })

describe('kill switch', () => {
  test('a run without the kill switch ends normally, and its events are counted', async () => {
    const run = await runStandIn({ input: 'yes' })
    expect([run.code, run.signal]).toEqual([7, null])
    expect(run.stderr).toBe('up --json yes\n')
    // The events are: lock 1, for each stage 1 + 2 × 2 + 3, lock 1.
    expect(countEvents(run.events)).toBe(18)
    expect(run.events).toHaveLength(18 + 2 * 2 + 2)
  })

  test.each([1, 2, 5, 7, 10, 18])(
    'SIGKILL at event %i: the event is printed, and no code runs after it',
    async (killAt) => {
      const whole = (await runStandIn()).events
      const run = await runStandIn({ killAt })
      expect([run.code, run.signal]).toEqual([null, 'SIGKILL'])
      expect(run.events.slice(0, -1)).toEqual(whole.slice(0, run.events.length - 1))
      const last = run.events.at(-1)?.type
      // If one write contains two events, both are printed.
      expect(countEvents(run.events) - killAt).toBe(killAt === 7 ? 1 : 0)
      const done = readFileSync(trace, 'utf8').split('\n').slice(0, -1)
      const told = run.events.map(({ type }) => type)
      expect(done).toEqual(told.filter((type) => !/stage-end|record/.test(type)).slice(0, done.length))
      expect(done.length, `the trace of ${last}`).toBeLessThan(told.length)
    },
  )

  test('SIGINT reaches the run, which then ends by itself', async () => {
    const run = await runStandIn({ killAt: 3, signal: 'SIGINT' })
    expect([run.code, run.signal]).toEqual([130, null])
    expect(run.events.at(-1)?.type).toBe('lock-released')
    expect(countEvents(run.events)).toBe(4)
  })

  test('the run can be stopped at an event, and continues afterwards', async () => {
    let done = ''
    const run = await runEtcdDeploy(['up', '--json'], {
      program: standIn,
      env: { TRACE: trace },
      timeoutMs,
      killAt: 3,
      async whileStopped(event) {
        await sleep(100)
        done = `${event.type}, ${readFileSync(trace, 'utf8')}`
      },
    })
    expect(done).toBe('change-begin, lock-taken\nstage-begin\n')
    expect([run.code, countEvents(run.events)]).toEqual([7, 18])
  })

  test('a number beyond the last event has no effect', async () => {
    expect((await runStandIn({ killAt: 19 })).code).toBe(7)
  })

  test('the kill switch requires --json', () => {
    expect(() => runEtcdDeploy(['up'], { killAt: 1, timeoutMs })).toThrow('--json')
  })
})

test('a run that exceeds its timeout is killed, and the error contains its output', async () => {
  const endless = join(folder, 'endless.mjs')
  writeFileSync(
    endless,
    'console.log("waiting for node3"); process.getBuiltinModule("fs").writeFileSync(process.env.BEGAN, ""); setInterval(() => {}, 1000)',
  )
  stopClock()
  const began = join(folder, 'began')
  const run = runEtcdDeploy(['up'], { program: endless, env: { BEGAN: began }, timeoutMs: 500 })
  void advanceWhen(() => existsSync(began), 500)
  await expect(run).rejects.toThrow(/500 ms:\nwaiting for node3/)
})

describe('output lines', () => {
  test('progress and similar events are not counted', () => {
    const types: RunEvent['type'][] = ['progress', 'note', 'command', 'wave', 'observe-end', 'task-begin', 'run-end']
    expect(countEvents(types.map((type) => ({ type }) as RunEvent))).toBe(0)
  })

  test.each(['', 'text', '{"type"', '{"type":1}', '[]', '{"kind":"stage-begin"}'])('%j is no event', (line) => {
    expect(eventOnLine(line)).toBeUndefined()
  })
})
