import { execFileSync } from 'node:child_process'

import fc from 'fast-check'
import { expect, test } from 'vitest'

import { storedSuggestion, suggest } from '#base/suggest.ts'

test('a shell and the reader of records both get the arguments back', () => {
  const word = fc.string({ unit: fc.constantFrom(...' \'"\\$`;*~#\naä'.split('')) })
  const property = fc.property(fc.array(word), (args) => {
    const line = suggest`exec -- ${args}`
    const read = execFileSync('sh', ['-c', `printf '%s\\0' ${line}`], { encoding: 'utf8' })
    expect(read.split('\0').slice(3, -1)).toEqual(args)
    expect(storedSuggestion(line)).toEqual(['exec', '--', ...args])
  })
  fc.assert(property, { numRuns: 40 })
})
