import { execFileSync } from 'node:child_process'

import * as fc from 'fast-check'
import { expect, test } from 'vitest'

import { storedSuggestion, suggest } from '#base/suggest.ts'

test('a shell and the reader of records both get the arguments back', async () => {
  const word = fc.string({ unit: fc.constantFrom(...' \'"\\$`;*~#\naä'.split('')) })
  const property = fc.property(fc.array(word), (args) => {
    const line = suggest`exec -- ${args}`
    const read = execFileSync('sh', ['-c', `printf '%s\\0' ${line}`], { encoding: 'utf8' })
    expect(read.split('\0').slice(3, -1)).toEqual(args)
    expect(storedSuggestion(line)).toEqual(['exec', '--', ...args])
  })
  await fc.assert(property, { numRuns: 40 })
})
