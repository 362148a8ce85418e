import { expect, test } from 'vitest'

import { replacedLines, withoutEdit } from '#inventory/source/replaced-lines.ts'
import { usualRelease } from '../../../lab/releases/versions.ts'

const node = (n: number, more = ''): string => `  node${n}: { address: '10.0.0.${n}' },${more}\n`
const file = (nodes: string): string => `export default {\nnodes: {\n${nodes}},\nversion: '${usualRelease}',\n}\n`

test.each([
  ['the first line', file(node(1, ' // old') + node(2) + node(3)), file(node(2) + node(3))],
  ['a line between', file(node(1) + node(2) + node(3)), file(node(1) + node(3))],
  ['the last line', file(node(1) + node(2) + node(3)), file(node(1) + node(2))],
  ['a changed line', 'nodes: { a: {}, b: {} }', 'nodes: { a: {} }'],
  ['nothing', 'a\n', 'a\n'],
])('an edit of %s can be undone', (_, old, edited) => {
  const part = replacedLines(old, edited)
  expect(withoutEdit(edited, part)).toBe(old)
  expect(withoutEdit(`// later\n${edited}`, part)).toBe(`// later\n${old}`)
})

test('an edit cannot be undone if the lines around it have changed or occur twice', () => {
  const [old, edited] = [file(node(1) + node(2) + node(3)), file(node(1) + node(3))]
  const part = replacedLines(old, edited)
  expect(withoutEdit(edited.replace('10.0.0.3', '10.0.0.9'), part)).toBeUndefined()
  expect(withoutEdit(edited + edited, part)).toBeUndefined()
})
