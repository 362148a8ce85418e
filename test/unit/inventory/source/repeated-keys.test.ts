import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import { loadInventory } from '#inventory/load.ts'
import { mayRepeatKeys } from '#inventory/source/may-repeat-keys.ts'
import { repeatedKeys } from '#inventory/source/repeated-keys.ts'
import { usualRelease } from '../../../lab/releases/versions.ts'

test.each([
  ['{ nodes: {\n a: { address: "1" },\n a: { address: "2" } } }', 'a is set in line 2 and line 3'],
  ['{ a: [{ b: { c: 1, d: [2, 3], c: 2 } }] }', 'c is set 2 times in line 1'],
  ['{ a: 1, /* } */ "a": 2 }', 'a is set'],
  ["{ a: '}', // it's {\n 'a': 2 }", 'a is set'],
  ['{ a: "\\"{", ["a"]: 2 }', 'a is set'],
  ['{ a, b: f(1, 2), a: 2 }', 'a is set'],
  ['{ 1: 1, "1": 2 }', '1 is set'],
  ['{ ab: 1, "a\\u0062": 2 }', 'ab is set'],
  ['{ a: /[\'{]/, a: "\'" }', 'a is set'],
  ['{ a: `${[1].map(() => `}`)}`, a: 2 }', 'a is set'],
  ['{ "ä\\n": 1, "ä\\n": 2 }', '"ä\\n" is set'],
])('finds the repeated key in %j', (object, warning) => {
  const source = `export default ${object}`
  expect(mayRepeatKeys(source)).toBe(true)
  expect(repeatedKeys(source)).toEqual([expect.stringContaining(warning)])
})

test('usual inventories need no parser', async () => {
  const example = await readFile(new URL('../../../../inventory.example.ts', import.meta.url), 'utf8')
  const computed = 'export default { ...a, ...b, a: { a: `10.0.0.${n}` }, b: [a, a], c: f(a, a), d: "//" }'
  expect([example, computed].map(mayRepeatKeys)).toEqual([false, false])
})

test('thousands of repeated keys give a few warnings', () => {
  const entries = Array.from({ length: 5000 }, (_, index) => `key${index % 100}: 1`)
  const warnings = repeatedKeys(`export default {${entries.join(',\n')}}`)
  expect(warnings).toHaveLength(11)
  expect(warnings[0]).toContain('key0 is set in line 1 and line 101 and 48 more lines')
})

test('a copied node in a JSON inventory gets a warning with both lines', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'repeated-keys-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const nodes = ['"one": { "address": "10.0.0.1" }', '"one": { "address": "10.0.0.2" }'].join(',\n')
  writeFileSync(
    join(folder, 'inventory.json'),
    `{ "cluster": "a", "version": "${usualRelease}", "nodes": {\n${nodes} } }`,
  )
  const { warnings } = await loadInventory(undefined, { cwd: folder, connects: false })
  expect(warnings).toEqual([expect.stringContaining('one is set in line 2 and line 3')])
})

test('a huge string does not break the scan', () => {
  expect(() => mayRepeatKeys(`export default { a: "${'\\n'.repeat(10_000_000)}" }`)).not.toThrow()
})
