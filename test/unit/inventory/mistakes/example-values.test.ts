import { runInNewContext } from 'node:vm'

import { expect, test } from 'vitest'

import { pathText } from '#inventory/mistakes/describe.ts'
import { exampleAt } from '#inventory/mistakes/example-values.ts'
import { allValidPaths } from '#inventory/schema-keys.ts'
import { minimal, refusals } from '../samples.ts'

function put(into: Record<string, unknown>, [key = '', ...rest]: string[], value: unknown): Record<string, unknown> {
  if (rest.length === 0) return { ...into, [key]: value }
  return { ...into, [key]: put((into[key] ?? {}) as Record<string, unknown>, rest, value) }
}

const elsewhere = minimal({ nodes: { node1: { address: '10.9.9.9' } } })
const all = allValidPaths().flatMap((place) => {
  const path = place.replaceAll('<name>', 'x').split('.')
  const example = exampleAt(path)
  return example === undefined ? [] : [[path, example] as const]
})

test('most keys have an example', () => {
  expect(all.length).toBeGreaterThan(60)
})

test.each(all)('the example for %j is valid: %s', (path, example) => {
  const told = refusals(put(elsewhere, path, runInNewContext(`(${example})`)))
  expect(told.filter((line) => /^[^:]*/.exec(line)?.[0] === pathText(path))).toEqual([])
})
