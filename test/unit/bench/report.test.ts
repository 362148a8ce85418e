import { expect, test } from 'vitest'

import { figure } from '../../../bench/median.ts'
import { reportText } from '../../../bench/report.ts'
import type { Measured } from '../../../bench/situation.ts'
import { verdicts } from '../../../bench/targets.ts'

function took(tool: Measured['tool'], work: Measured['work'], rttMs: number, seconds: number): Measured {
  return { tool, work, hosts: 3, rttMs, seconds: figure([seconds]), cpuSeconds: 1, memoryMiB: 90 }
}

const measured = [
  took('etcd-deploy', 'fresh', 0, 2.2),
  took('shell', 'fresh', 0, 2),
  took('etcd-deploy', 'fresh', 100, 3.2),
  took('shell', 'fresh', 100, 4),
  took('shell packed', 'fresh', 100, 3),
]

test('each target is met or missed, and targets without a measurement are left out', () => {
  const again = [took('etcd-deploy', 'noop', 0, 0.6), took('shell', 'noop', 0, 0.4)]
  expect(verdicts({ measured: [...measured, ...again] }).map(({ what, isWithin }) => [what, isWithin])).toEqual([
    ['fresh, 0 ms, against shell', true],
    // Against the faster of the two scripts.
    ['fresh, 100 ms, against shell', false],
    ['noop, 0 ms, against a login on each host', true],
  ])
})

test('the additional time on a longer link gives the number of round trips', () => {
  const machine = { processor: 'any', cores: 2, memoryGiB: 4, kernel: '6' }
  const text = reportText({ date: '2026-12-17T00:00:00Z', machine, versions: {}, rounds: 1, measured })
  const far = text.split('\n').filter((line) => /^\| fresh, 3 hosts, 100 ms +\| etcd-deploy/.test(line))
  expect(far).toEqual([expect.stringMatching(/\| 10\.0 +\|$/)])
  expect(text).toContain('missed')
})
