import { expect, test } from 'vitest'

import { partsOf } from '../../gate/parts.ts'

const plain = { full: false, release: false, rest: false }

test.for([
  [{}, 'static unit lab'],
  [{ full: true }, 'static unit programs lab'],
  [{ full: true, rest: true }, 'programs lab'],
  [{ full: true, only: 'programs,unit' }, 'unit programs'],
  [{ release: true }, 'lab'],
] as const)('a run with %o has the parts: %s', ([flags, parts]) => {
  expect(partsOf({ ...plain, ...flags }).join(' ')).toBe(parts)
})

test('a misspelt part is an error, not a run without tests', () => {
  expect(() => partsOf({ ...plain, only: 'units' })).toThrow('static, unit, lab')
})
