import { globSync, readFileSync } from 'node:fs'

import { expect, test } from 'vitest'

import { exitCode } from '#base/errors.ts'

const general = Object.keys(exitCode).filter((name) => name !== 'done')

/** The literals in the values of `code:` and `code =`. Only specific codes have a hyphen, unlike those of Node.js and zod. */
const inSource = globSync('src/**/*.ts')
  .flatMap((file) => readFileSync(file, 'utf8').match(/\bcode(?::| =) [^,\n]+/g) ?? [])
  .flatMap((value) => value.match(/(?<=')\w+(?:-\w+)+(?=')/g) ?? [])

const onPage = readFileSync('docs/troubleshooting.md', 'utf8').match(/(?<=^\| `)[^`]+(?=`)/gm) ?? []

test('each code in the source has a row in troubleshooting.md, and each row has a code that exists', () => {
  expect(new Set(onPage)).toEqual(new Set([...general, ...inSource]))
})

test('codes are short and in kebab-case', () => {
  expect(inSource).toContain('quorum-at-risk')
  expect(inSource.filter((code) => !/^[a-z-]{1,26}$/.test(code))).toEqual([])
})
