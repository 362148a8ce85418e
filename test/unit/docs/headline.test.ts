import { expect, test } from 'vitest'

import measured from '../../../bench/clients/result.json' with { type: 'json' }
import { read } from '../../docs/pages.ts'

test("README's headline has the totals of the published benchmark", () => {
  const own = measured.rows.filter(({ work }) => !work.startsWith('restart by'))
  const others = measured.rows.filter((row) => !own.includes(row)).map(({ direct }) => direct.cancelledWatches)
  expect(own.map(({ direct }) => direct.cancelledWatches + direct.lostLeases)).toEqual(own.map(() => 0))
  const readme = read('README.md').replaceAll(/\s+/g, ' ')
  expect(readme).toContain('lost no watch or lease')
  expect(measured.rounds).toBe(3)
  expect(readme).toContain(
    `cancelled ${Math.min(...others)} to ${Math.max(...others)} watches, as a total of three rounds`,
  )
})
