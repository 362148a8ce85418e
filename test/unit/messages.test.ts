import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { faults } from '../integration/support/faults.ts'
import { stableText } from '../integration/support/stable-text.ts'

const root = join(import.meta.dirname, '../..')
const page = readFileSync(join(root, 'test/messages.md'), 'utf8')
const names: string[] = Object.values(faults).flat()

test('the page has exactly the faults of the list, in the same order', () => {
  expect([...page.matchAll(/^### (.*)$/gm)].map(([, name]) => name)).toEqual(names)
  expect([...page.matchAll(/^## (.*)$/gm)].map(([, symptom]) => symptom)).toEqual(Object.keys(faults))
})

test('every fault has a test', () => {
  const folder = join(root, 'test/integration')
  const tests = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.test.ts'))
  const texts = tests.map((name) => readFileSync(join(folder, name), 'utf8')).join('\n')
  expect(names.filter((name) => !texts.includes(`'${name}'`))).toEqual([])
})

test('every entry shows the next step and the exit code', () => {
  for (const entry of page.split(/^### /m).slice(1)) {
    expect(entry).toMatch(/^`etcd-deploy [a-z -]+`, exit code (0|1|2|3|130):$/m)
    if (!entry.includes('exit code 0')) expect(entry).toMatch(/^ {4}next {6}\S/m)
  }
})

test('the page has no values of the lab, and none that change in each run', () => {
  expect(stableText(page)).toBe(page)
})
