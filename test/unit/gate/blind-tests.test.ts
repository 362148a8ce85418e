import { globSync, readFileSync } from 'node:fs'

import { expect, test } from 'vitest'

// A test that expects the absence of some words, or that selects events by them, still passes after these words have changed.
const literal = String.raw`\(\s*('(?:[^'\\\n]|\\.)*'|/(?:[^/\\\n]|\\.)+/)`
const selections = new RegExp(
  String.raw`(?:\.not\.to(?:Contain|Match)|\b(?:what|why|message)\.(?:includes|startsWith|endsWith))${literal}`,
  'g',
)

const read = (file: string): string => readFileSync(file, 'utf8')

test('the words by which tests rule out or select something still exist', () => {
  const sources = globSync('{src,playbooks,bench,packaging}/**/*.{ts,sh}').map(read).join('\n')
  const product = sources.replaceAll('suggest`', 'etcd-deploy ')
  const gone = globSync('test/**/*.ts', { exclude: ['**/blind-tests.test.ts'] }).flatMap((file) =>
    phrasesGone(read(file), product).map((phrase) => `${file}: ${phrase}`),
  )
  expect(gone).toEqual([])
})

test.each([
  ["expect(text).not.toContain('has no leader')", ['has no leader']],
  ['expect(text).not.toMatch(/is healthy|node\\d was lost/)', ['was lost']],
  ["changes.filter(({ what }) => what.startsWith('restart the member'))", ['restart the member']],
  // The test itself provides these words, or expects them elsewhere.
  ["write('my own words'); expect(text).not.toContain('my own words')", []],
])('%s', (source, gone) => {
  expect(phrasesGone(source, 'the cluster is healthy')).toEqual(gone)
})

function phrasesGone(source: string, product: string): string[] {
  const rest = source.replaceAll(selections, '')
  return [...source.matchAll(selections)]
    .flatMap(([, text = '']) => text.replaceAll(/\\./g, '|').match(/\b[a-zA-Z]{2,}(?: [a-zA-Z]+)+\b/g) ?? [])
    .filter((phrase) => !product.includes(phrase) && !rest.includes(phrase))
}
