import { expect, test } from 'vitest'

import { largeText } from '../../../bench/large/report.ts'
import { mergeRows, targetOf, type Cell, type LargeRow } from '../../../bench/large/rows.ts'
import { figure } from '../../../bench/median.ts'

function row(name: LargeRow['name'], megabytes: number, own: number, byHand = 10): LargeRow {
  const cell = (seconds: number): Cell => ({ seconds: figure([seconds]), cpuSeconds: 1, memoryMiB: 150 })
  const about = { date: '2026-01-01', program: 'abc', rounds: 1, load: 2 }
  return { name, megabytes, link: 'local', ...about, own: cell(own), byHand: cell(byHand) }
}

test('a later run replaces only the rows that it has measured', () => {
  const earlier = [row('save', 100, 1), row('save', 1000, 9)]
  const later = [row('save', 100, 2), row('recover', 100, 3)]
  expect(mergeRows(earlier, later)).toEqual([later[1], later[0], earlier[1]])
})

test.each([
  ['recover', 15, true],
  ['recover', 15.1, false],
  ['killed', 15.1, false],
  ['voters', 13.1, false],
  ['save', 10, true],
] as const)('%s in %d s against 10 s by hand meets its target: %s', (name, seconds, isMet) => {
  expect(targetOf(row(name, 100, seconds))?.isMet).toBe(isMet)
})

test('a restore with leases is compared with one without them', () => {
  const plain = [row('restore', 100, 4), row('restore', 1000, 40)]
  expect([8, 8.1].map((seconds) => targetOf(row('leases', 100, seconds), plain)?.isMet)).toEqual([true, false])
})

test('the text says how the time grows with the size', () => {
  expect(largeText([row('save', 100, 2), row('save', 1000, 9)])).toContain('Ten times the data took 4.5 to 4.5 times')
})
