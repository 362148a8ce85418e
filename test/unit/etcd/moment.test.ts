import { afterEach, beforeEach, expect, test, vi } from 'vitest'

import { markBefore, markText, momentOf, timeText } from '#etcd/moment.ts'

beforeEach(() => void vi.stubEnv('TZ', 'Europe/Berlin'))
afterEach(() => void vi.unstubAllEnvs())

const now = Date.parse('2026-07-01T15:00:00+02:00')

test.each([
  ['14:02', '2026-07-01T12:02:00Z'],
  ['9:02:30', '2026-07-01T07:02:30Z'],
  ['12:02 UTC', '2026-07-01T12:02:00Z'],
  ['2026-01-05', '2026-01-04T23:00:00Z'],
  ['2026-01-05 14:02', '2026-01-05T13:02:00Z'],
  ['2026-01-05T14:02:30.25Z', '2026-01-05T14:02:30.250Z'],
  ['2026-01-05 14:02:30 -05:30', '2026-01-05T19:32:30Z'],
  ['yesterday 23:50', '2026-06-30T21:50:00Z'],
  ['2026-01-05T14-02-30Z', '2026-01-05T14:02:32Z'],
  ['2026-01-05T14-02-30Z-node1', '2026-01-05T14:02:32Z'],
  ['2025-10-26 02:30 +01:00', '2025-10-26T01:30:00Z'],
  ['10m ago', '2026-07-01T12:50:00Z'],
  ['1h30m ago', '2026-07-01T11:30:00Z'],
  ['2 days ago', '2026-06-29T13:00:00Z'],
  ['10M AGO', '2026-07-01T12:50:00Z'],
  ['3 weeks ago', '2026-06-10T13:00:00Z'],
  ['10m', '2026-07-01T12:50:00Z'],
  ['-1h 30min', '2026-07-01T11:30:00Z'],
  ['now', '2026-07-01T13:00:00Z'],
  ['today', '2026-06-30T22:00:00Z'],
  ['yesterday', '2026-06-29T22:00:00Z'],
  ['yesterday UTC', '2026-06-30T00:00:00Z'],
  ['@1767621720', '2026-01-05T14:02:00Z'],
  ['2026-01-05-14:02', '2026-01-05T13:02:00Z'],
  ['2026-01-05-09:30', '2026-01-05T08:30:00Z'],
  ['2026-01-05-0930', '2026-01-05T08:30:00Z'],
  ['2026-01-05_14-02-30', '2026-01-05T13:02:30Z'],
  ['2026-01-05 -05:00', '2026-01-05T05:00:00Z'],
  ['2026-01-05+01:00', '2026-01-04T23:00:00Z'],
  ['06:02-05:00', '2026-07-01T11:02:00Z'],
  ['2026/01/05 14:02:30,5', '2026-01-05T13:02:30.500Z'],
  ['Jun  5 14:02:11', '2026-06-05T12:02:11Z'],
  ['Dec 30 14:02:11', '2025-12-30T13:02:11Z'],
  ['Jan 5 14:02:11 2026 GMT', '2026-01-05T14:02:11Z'],
  ['Mon Jan  5 14:02:11 EST 2026', '2026-01-05T19:02:11Z'],
  ['Mon, 5 Jan 2026 14:02:11 +0100', '2026-01-05T13:02:11Z'],
  ['Mon 2026-01-05 14:02:11 CET', '2026-01-05T13:02:11Z'],
  ['2026-01-05 14:02:11.5 +0800 CST', '2026-01-05T06:02:11.500Z'],
  ['2026-06-05 14:02 America/New_York', '2026-06-05T18:02:00Z'],
])('--at %s is %s', (at, time) => {
  expect(momentOf({ at }, now)).toEqual({ kind: 'time', timeMs: Date.parse(time) })
})

test.each([
  '',
  '14',
  '25:00',
  '2026-02-30',
  '2026-03-29 02:30',
  '0',
  '1M',
  '14h02',
  '02:50-03:30',
  '2026-01-05-11',
  '2026-01-05 14:02-15',
  '01/02/2026',
  '2:30 pm',
  '02:30 CST',
  '02:30 Europe/Nowhere',
  'Tue 2026-01-05',
  'Jul 2 14:02',
  '99999999d ago',
  '15:01',
])('--at %j is a usage error', (at) => {
  expect(() => momentOf({ at }, now)).toThrow(expect.objectContaining({ exitCode: 2 }))
})

test('a time that summer time skips or repeats is refused', () => {
  const next = [expect.stringMatching(/01:30:00 \+01:00.*03:30:00 \+02:00/)]
  expect(() => momentOf({ at: '2026-03-29 02:30' }, now)).toThrow(expect.objectContaining({ next }))
  const both = [expect.stringContaining('02:30:00 +02:00'), expect.stringContaining('02:30:00 +01:00')]
  expect(() => momentOf({ at: '2025-10-26 02:30' }, now)).toThrow(
    expect.objectContaining({ code: 'time-ambiguous', exitCode: 2, next: both }),
  )
  const timeMs = Date.parse('2025-10-26T01:30Z')
  expect(momentOf({ at: '2025-10-26 02:30:00 +01:00' }, now)).toEqual({ kind: 'time', timeMs })
})

test('--revision takes a whole number, and excludes --at', () => {
  expect(momentOf({ revision: '12' })).toEqual({ kind: 'revision', revision: 12 })
  expect(momentOf({})).toBeUndefined()
  for (const given of [{ revision: '0' }, { revision: '1.5' }, { revision: '1', at: '1m ago' }])
    expect(() => momentOf(given)).toThrow(expect.objectContaining({ exitCode: 2 }))
})

test('a time is shown with its zone, in a form that --at accepts', () => {
  expect(timeText(now)).toBe('2026-07-01 15:00:00 +02:00')
  expect(momentOf({ at: timeText(now) }, now)).toEqual({ kind: 'time', timeMs: now })
})

test('a time stands for the last revision that is known to be earlier', () => {
  const marks = [5, 9, 9, 20].map((revision, index) => ({ timeMs: now + index * 60_000, revision }))
  expect(markBefore(marks, now - 1)).toBeUndefined()
  expect(markBefore(marks, now + 90_000)).toMatchObject({ revision: 9, isExact: true })
  const mark = markBefore(marks, now + 150_000)
  expect(mark && markText(mark, now + 150_000)).toMatch(
    /^using revision 9, the state at .*:02:00 .* the 30 s until the given time$/,
  )
})
