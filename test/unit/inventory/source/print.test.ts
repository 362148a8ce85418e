import { runInNewContext } from 'node:vm'

import * as fc from 'fast-check'
import { expect, test } from 'vitest'

import { typeScriptText } from '#inventory/source/print.ts'

/** Runs the text. The result is converted to JSON and back, as objects from another context have other prototypes. */
function read(source: string): unknown {
  return JSON.parse(runInNewContext(`JSON.stringify((${source}))`, {}) as string)
}

const hostile = fc.oneof(
  fc.string({ unit: 'binary' }),
  fc.constantFrom("'", '\\', "\\'", '\\"', '`${1}`', '\u2028', '\u202e', '\r\n', '*/', '</script>', '\ud800', "'+1+'"),
)

test('every text keeps its value', async () => {
  await fc.assert(
    fc.property(fc.array(hostile), (parts) => {
      const text = parts.join('')
      const source = typeScriptText(text)
      expect(read(source)).toBe(JSON.parse(JSON.stringify(text)))
      expect(source).not.toMatch(/[\p{Cc}\p{Cf}\u2028\u2029]/u)
    }),
  )
})

test('records with any keys, and lists, keep their values', async () => {
  const value = fc.jsonValue({ depthSize: 'small' })
  await fc.assert(
    fc.property(value, (each) => {
      expect(read(typeScriptText(each))).toEqual(JSON.parse(JSON.stringify(each)))
    }),
  )
  const proto = JSON.parse('{ "__proto__": { "address": "10.0.0.1" }, "a-b": 1, "1": 2 }') as object
  expect(Object.keys(read(typeScriptText(proto)) as object).toSorted()).toEqual(['1', '__proto__', 'a-b'])
})

test('short records are on one line, and records of records have a line for each entry', () => {
  const inventory = {
    cluster: 'prod',
    nodes: { node1: { address: '10.0.0.1' }, 'db-2': { address: '10.0.0.2' } },
    ssh: { user: "o'neil", sudo: true },
    long: { one: 'x'.repeat(60), two: ['y'.repeat(60)] },
  }
  expect(typeScriptText(inventory)).toBe(`{
  cluster: 'prod',
  nodes: {
    node1: { address: '10.0.0.1' },
    'db-2': { address: '10.0.0.2' },
  },
  ssh: { user: 'o\\'neil', sudo: true },
  long: {
    one: '${'x'.repeat(60)}',
    two: ['${'y'.repeat(60)}'],
  },
}`)
})
