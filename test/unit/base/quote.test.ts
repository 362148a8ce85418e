import { describe, expect, it } from 'vitest'

import { quote, quoteFileName, quoteIfNeeded } from '#base/quote.ts'

describe('quote', () => {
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
