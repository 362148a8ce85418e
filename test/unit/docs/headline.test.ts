import { expect, test } from 'vitest'

import measured from '../../../bench/clients/result.json' with { type: 'json' }
import { read } from '../../docs/pages.ts'

test("README's headline has the totals of the published benchmark", () => {
  const own = measured.rows.filter(({ work }) => !work.startsWith('restart by'))
  const total = (key: 'requests' | 'failed' | 'cancelledWatches' | 'lostLeases'): number =>
    own.reduce((sum, { direct }) => sum + direct[key], 0)
  expect(total('cancelledWatches') + total('lostLeases')).toBe(0)
  expect(read('README.md')).toContain(
    `no watch or lease, and ${total('failed')} of ${total('requests').toLocaleString('en')} requests`,
  )
})
