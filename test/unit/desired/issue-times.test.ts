import { expect, test } from 'vitest'

import { issueTimes, refuseClockBefore, refuseWrongClock } from '#desired/issue-times.ts'
import type { ObservedState } from '#observe/state.ts'
import { coded, type Facts } from '../../facts.ts'
import { cluster, host } from '../observe/samples.ts'

const of = cluster()
const dayMs = 86_400_000
const now = Date.UTC(2026, 10, 20)

/** Hosts whose clocks are ahead of the controller's by these numbers of days. */
function observed(...aheadDays: number[]): ObservedState {
  const clock = (days: number) => ({ hostMs: now + days * dayMs, earliestMs: now - 50, latestMs: now })
  return {
    hosts: new Map(aheadDays.map((days, index) => [`node${index + 1}`, host(of, 'node1', { clock: clock(days) })])),
  }
}

test.each<[string, number[], number, Facts | undefined]>([
  ['all clocks agree', [0, 0, 0], 365, undefined],
  ['the controller is hours ahead', [-0.2, -0.2, -0.2], 365, undefined],
  ['the controller is days ahead', [-3, -3, -3], 365, undefined],
  ['the controller is days behind', [3, 3, 3], 365, undefined],
  ['the controller is behind', [400, 400, 400], 365, coded('controller-clock-wrong', '400 days', 'behind', 'hosts')],
  ['the controller is ahead', [-400, -400], 365, coded('controller-clock-wrong', '400 days', 'ahead', 'hosts')],
  [
    'the controller is behind the only host',
    [400],
    365,
    coded('controller-clock-wrong', '400 days', 'behind', 'node1'),
  ],
  [
    'a day is too much for a certificate of one day',
    [1, 1, 1],
    1,
    coded('controller-clock-wrong', '24 h 0 min', 'behind'),
  ],
  ['hours are tolerated for a certificate of one day', [0.3, 0.3, 0.3], 1, undefined],
  ['one host is ahead', [0, 400, 0], 365, coded('host-clock-ahead', 'node2', '400 days')],
  ['one host is behind, and gets an earlier certificate', [0, 0, -400], 365, undefined],
  ['two of three hosts are behind, and get earlier certificates', [-40, -40, 0], 365, undefined],
])('%s', (_, aheadDays, days, expected) => {
  const check = () => refuseWrongClock(observed(...aheadDays), days)
  if (expected !== undefined) return expect(check).toThrow(expect.objectContaining({ ...expected, exitCode: 3 }))
  expect(check).not.toThrow()
  const { notBefore, daysFrom = notBefore } = issueTimes(observed(...aheadDays), now, days)
  const end = daysFrom.getTime() + days * dayMs
  for (const each of [0, ...aheadDays]) {
    expect(notBefore.getTime()).toBeLessThan(now + each * dayMs)
    expect(end).toBeGreaterThan(now + each * dayMs + (days * dayMs) / 3)
  }
})

test('no certificate is issued if the CA is not valid yet by the clock of a host, and the error names the host', () => {
  const ca = { notBefore: new Date(now - 10 * dayMs) }
  expect(() => refuseClockBefore(ca, observed(0, -9, 400), now)).not.toThrow()
  const refusal = expect.objectContaining({ host: 'node2', answered: expect.stringMatching(/^clock 2025-/) as string })
  expect(() => refuseClockBefore(ca, observed(0, -400, 0), now)).toThrow(refusal as Error)
})
