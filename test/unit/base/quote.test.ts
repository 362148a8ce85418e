import { execFileSync } from 'node:child_process'

import fc from 'fast-check'
import { describe, expect, it } from 'vitest'

import { quote, quoteFileName, quoteIfNeeded } from '#base/quote.ts'

describe('quote', () => {
  it.each(['dash', 'bash'])('%s reads every quoted string unchanged', (shell) => {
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
    fc.assert(
      fc.property(fc.array(fc.oneof(word, awkward), { minLength: 1, maxLength: 40 }), (words) => {
        const script = `for word in ${words.map(quote).join(' ')}; do printf '%s\\0' "$word"; done`
        const printed = execFileSync(shell, ['-c', script]).toString()
        expect(printed).toBe(words.map((text) => `${text}\0`).join(''))
      }),
      { numRuns: 60 },
    )
  })

  it('refuses a NUL byte', () => {
    expect(() => quote('a\0b')).toThrow(/NUL/)
  })
})

describe('quoting for a person', () => {
  it.each([
    { value: './a-1/b.db', word: './a-1/b.db', file: './a-1/b.db' },
    { value: 'https://a:1,b', word: 'https://a:1,b', file: `'https://a:1,b'` },
    { value: '~/a.db', word: `'~/a.db'`, file: '~/a.db' },
    { value: `it's $HOME`, word: `'it'\\''s $HOME'`, file: `'it'\\''s $HOME'` },
    { value: '', word: `''`, file: `''` },
  ])('writes $value as the word $word and as the file name $file', ({ value, word, file }) => {
    expect({ word: quoteIfNeeded(value), file: quoteFileName(value) }).toEqual({ word, file })
  })
})
