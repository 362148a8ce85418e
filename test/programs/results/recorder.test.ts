import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import { sourceHash } from '../../gate/where-run.ts'
import { readResults, writeResults } from '../../results/record.ts'
import { openRecorder } from '../../results/recorder.ts'
import { entry } from '../../unit/results/samples.ts'

const pass = { outcome: 'passed', seconds: 4.6 } as const

function checkout() {
  const root = mkdtempSync(join(tmpdir(), 'results-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  const file = join(root, 'latest.jsonl')
  writeResults({ deleted: entry() }, file)
  return {
    results: () => readResults(file),
    open: (ids = ['a', 'b']) =>
      openRecorder(
        ids.map((id) => ({ id })),
        { file, sourceNow: () => sourceHash(root) },
      ),
    write(path: string, text: string): void {
      mkdirSync(dirname(join(root, path)), { recursive: true })
      writeFileSync(join(root, path), text)
    },
  }
}

test('two runs share the record, which keeps only the latest result of each listed test', async () => {
  const { open, results } = checkout()
  const [one, other] = [await open(), await open()]
  one.save('a', pass)
  other.save('b', pass)
  one.save('a', { outcome: 'failed', seconds: 1 })
  one.save('unlisted', pass)
  expect(Object.keys(results()).toSorted()).toEqual(['a', 'b'])
  expect(results()).toMatchObject({ a: { outcome: 'failed', seconds: 5 }, b: { outcome: 'passed', seconds: 5 } })
})

test.for(['failed', 'unstable', 'skipped'] as const)(
  'the result "%s" stays if its test is no longer listed, until the test returns and passes',
  async (outcome) => {
    const { open, results } = checkout()
    const before = await open(['old name'])
    before.save('old name', { outcome, seconds: 1 })
    const renamed = await open(['new name'])
    renamed.save('new name', pass)
    expect(results()).toMatchObject({ 'old name': { outcome }, 'new name': { outcome: 'passed' } })
    before.save('old name', pass)
    renamed.save('new name', pass)
    expect(Object.keys(results())).toEqual(['new name'])
  },
)

test('the newer line of a merged record counts, and a damaged one is named', () => {
  const { results, write } = checkout()
  const lines = [entry({ outcome: 'failed', at: '2026-02-01T00:00:00Z' }), entry()].map((each) =>
    JSON.stringify({ id: 'a', ...each }),
  )
  write('latest.jsonl', lines.join('\r\n'))
  expect(results()).toMatchObject({ a: { outcome: 'failed' } })
  write('latest.jsonl', lines.join('\n').replace('"passed"', '"fine"'))
  expect(results).toThrow('latest.jsonl:2 is no result')
})

test.for([
  ['src/a.ts', false],
  ['src/new/script.sh', false],
  ['package-lock.json', false],
  ['docs/a.md', true],
  ['test/a.ts', true],
] as const)('after a change of %s, a pass still counts: %s', async ([path, counts]) => {
  const { open, write } = checkout()
  write('src/a.ts', 'before')
  const before = await open()
  before.save('a', pass)
  write(path, 'after')
  expect((await open()).passOf('a') !== undefined).toBe(counts)
})

test('a pass during which the source has changed counts for neither source', async () => {
  const { open, write } = checkout()
  const before = await open()
  write('src/a.ts', 'after')
  before.save('a', pass)
  expect([before.passOf('a'), (await open()).passOf('a')]).toEqual([undefined, undefined])
})
