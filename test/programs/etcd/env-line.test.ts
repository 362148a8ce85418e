import { execFileSync } from 'node:child_process'

import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'

import { envFileLine, fitsEnvFile } from '#etcd/settings/env-line.ts'

describe('every other value is read back unchanged', () => {
  const value = fc.string({ unit: 'grapheme', maxLength: 40 }).filter(fitsEnvFile)

  test('by a POSIX shell', async () => {
    const awkward = fc.string({ unit: fc.constantFrom(...'"\'\\$`# ;&|<>(){}[]*?~!=%ab'.split('')), maxLength: 20 })
    const texts = await fc.sample(fc.oneof(value, awkward), { numRuns: 300 })
    const lines = texts.map((text, index) => `${envFileLine(`V${index}`, text)}; printf '%s\\n' "$V${index}"`)
    const read = execFileSync('sh', { input: lines.join('\n'), encoding: 'utf8' })
    expect(read.split('\n').slice(0, -1)).toEqual(texts)
  })
})
