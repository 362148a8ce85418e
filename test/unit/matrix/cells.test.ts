import { globSync, readFileSync } from 'node:fs'

import { expect, test } from 'vitest'

import { factors, lifeCells, nameOf, shortCells, type Cell } from '../../integration/matrix/cells.ts'

const values = Object.entries(factors).flatMap(([factor, all]) => all.map((value) => `${factor}=${value}`))
const onlyShort = ['members=7', 'etcd=3.3']

test('the whole life meets every pair of values, apart from seven members and etcd 3.3', () => {
  const wanted = values.filter((value) => !onlyShort.includes(value))
  expect(missingPairs(wanted, lifeCells)).toEqual([])
})

test('up meets every pair of values', () => {
  expect(missingPairs(values, [...lifeCells, ...shortCells])).toEqual([])
})

test('test:full uses each value', () => {
  const cells = [...cellsIn('{brief,cell-??}.test.ts'), ...shortCells.slice(0, 1)]
  const used = new Set(cells.flatMap((cell) => nameOf(cell).split(' ')))
  expect(values.filter((value) => !used.has(value))).toEqual([])
})

test('each cell has one file with its whole life', () => {
  expect(cellsIn('cell-*.test.ts')).toEqual(lifeCells)
})

function cellsIn(files: string): Cell[] {
  return globSync(`test/integration/matrix/${files}`)
    .toSorted()
    .flatMap((file) => lifeCells[Number(/describeLife\((\d+)/.exec(readFileSync(file, 'utf8'))?.[1]) - 1] ?? [])
}

function missingPairs(wanted: readonly string[], cells: readonly Cell[]): string[] {
  const rows = cells.map((cell) => nameOf(cell).split(' '))
  return wanted.flatMap((first, index) =>
    wanted
      .slice(index + 1)
      .filter((second) => second.split('=')[0] !== first.split('=')[0])
      .filter((second) => !rows.some((row) => row.includes(first) && row.includes(second)))
      .map((second) => `${first} ${second}`),
  )
}
