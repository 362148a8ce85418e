import { describe, expect, test } from 'vitest'

import { parseSeconds } from '#base/duration.ts'
import type { DeployErrors } from '#base/errors.ts'
import { intervalFor, intervals, intervalText, isTooSlow } from '#features/maintain/interval.ts'
import { nextRecord } from '#features/maintain/last-run.ts'
import { cronLine, maintainServiceText, maintainTimerText, type MaintainJob } from '#features/maintain/timer/job.ts'
import { outcomeOf } from '#features/maintain/timer/trial.ts'

test.each([
  [null, '1d'],
  [365 * 86_400, '1d'],
  [7 * 86_400, '6h'],
  [86_400, '1h'],
  [3600, '2m'],
  [120, '10s'],
])('certificates that last %s s are maintained every %s', (lifetimeS, text) => {
  expect(intervalText(intervalFor(lifetimeS))).toBe(text)
  expect(isTooSlow(intervalFor(lifetimeS), lifetimeS)).toBe(false)
})

test('a nightly run is too slow for certificates of five days', () => {
  expect([5, 6].map((days) => isTooSlow(86_400, days * 86_400))).toEqual([true, false])
})

test('each interval is read as it is printed', () => {
  expect(intervals.map(intervalText).map(parseSeconds)).toEqual(intervals)
})

test('a person does not hide a stopped schedule, and a job without --every counts as one', () => {
  const schedule = { time: '2020-01-01T00:00:00.000Z', controller: 'runner', everySeconds: 3600 }
  const run = { result: 'done', everyS: undefined } as const
  const before = { ...nextRecord(undefined, { ...run, isByHand: true }), schedule }
  expect(nextRecord(undefined, { ...run, isByHand: true }).schedule).toBeNull()
  expect(nextRecord(before, { ...run, isByHand: true }).schedule).toEqual(schedule)
  expect(nextRecord(undefined, { ...run, isByHand: false }).schedule?.everySeconds).toBe(86_400)
  const { lastRun, schedule: next } = nextRecord(before, { ...run, isByHand: false })
  expect(next).toMatchObject({ time: lastRun.time, everySeconds: 3600 })
})

describe('the texts of a schedule', () => {
  const inventory = `/srv/it's "100%" $HOME\\/prod.ts`
  const job: MaintainJob = {
    cluster: 'prod',
    inventory,
    directory: '/',
    words: ['printf', '[%s]', inventory],
    environment: { HOME: '/home/a b' },
  }

  test('systemd expands nothing in a path', () => {
    expect(maintainServiceText(job, 86_400, '/etc/x.env')).toContain(
      String.raw`ExecStart="printf" "[%%s]" "/srv/it's \"100%%\" $$HOME\\/prod.ts" "--every" "1d"`,
    )
  })

  test('a command that cron would cut is refused', () => {
    const withPath = (PATH: string): string => cronLine({ ...job, environment: { PATH } }, 86_400)
    expect(withPath('/bin:'.repeat(160))).toContain('--every 1d')
    for (const path of ['/bin:'.repeat(200), 'é'.repeat(500)])
      expect(() => withPath(path)).toThrow('cron refuses or cuts')
  })

  test.each([
    [10, /^\*:\*:0\/10 UTC$/, /^\*\/1 \* .*--every 1m$/],
    [900, /^\*:0\/15:00 UTC$/, /^\*\/15 \* /],
    [21_600, /^0\/6:\d+:00 UTC$/, /^\d+ \*\/6 /],
    [86_400, /^\d\d:\d\d:00 UTC$/, /^\d+ 03 /],
  ])('every %s s', (everyS, calendar, cron) => {
    expect(/^OnCalendar=(.*)$/m.exec(maintainTimerText(job, everyS))?.[1]).toMatch(calendar)
    expect(cronLine(job, everyS)).toMatch(cron)
  })

  test.each([
    [10, 720, false],
    [1800, 3720, false],
    [3600, 7320, true],
    [86_400, 14_520, true],
  ])('a run every %s s ends after %s s; retried: %s', (everyS, limitS, isRetried) => {
    const text = maintainServiceText(job, everyS, '/etc/x.env')
    expect(text).toContain(`Type=simple\nRuntimeMaxSec=${limitS}s\n`)
    expect(text.includes('Restart=on-failure\n')).toBe(isRetried)
  })
})

describe('the trial', () => {
  const result = JSON.stringify({ type: 'maintain', findings: [{ message: 'drift' }] })
  const messagesOf = (stdout: string, stderr = ''): string[] => {
    try {
      outcomeOf({ stdout, stderr }, undefined)
      return []
    } catch (error) {
      return (error as DeployErrors).problems.map(({ code, answered }) => answered ?? code)
    }
  }

  test('passes with findings, and despite what an inventory prints', () => {
    expect(messagesOf(`hello\n{\n${result}\n`)).toEqual([])
  })

  test('fails with the error of the run, or with its output if it has none', () => {
    const error = { code: 'passphrase-wrong', message: 'wrong', exitCode: 2 }
    expect(messagesOf(JSON.stringify({ type: 'error', error }))).toEqual(['passphrase-wrong', 'maintain-trial-failed'])
    expect(messagesOf('', 'node: not found\n')).toEqual(['node: not found', 'maintain-trial-failed'])
  })
})
