import { execFileSync } from 'node:child_process'

import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'

import { quote } from '#base/quote.ts'

describe('quote', () => {
  it.each(['dash', 'bash'])('%s reads every quoted string unchanged', async (shell) => {
    const word = fc.string({ unit: 'grapheme' }).filter((text) => !text.includes('\0'))
    const awkward = fc.constantFrom(
      `'`,
      `''`,
      `'\\''`,
      `\\`,
      '\n',
      '$(id)',
      '`id`',
      '!!',
      '-n',
      '*',
      '',
      '\u0081\u0088',
    )
    await fc.assert(
      fc.property(fc.array(fc.oneof(word, awkward), { minLength: 1, maxLength: 40 }), (words) => {
        const script = `for word in ${words.map(quote).join(' ')}; do printf '%s\\0' "$word"; done`
        const printed = execFileSync(shell, ['-c', script]).toString()
        expect(printed).toBe(words.map((text) => `${text}\0`).join(''))
      }),
      { numRuns: 60 },
    )
  })
})
