import * as fc from 'fast-check'
import { expect, test } from 'vitest'

import { removeFromSource } from '#inventory/source/remove.ts'
import { runs } from '../../../long-run.ts'
import { file, isWithin, read, root, sourceOf, type Tree } from './any-style.ts'

/** `«»` mark the text that must be removed. */
function removed(marked: string) {
  const source = marked.replaceAll(/[«»]/g, '')
  return { edited: removeFromSource(source, ['nodes', 'c']), text: marked.replaceAll(/«[^»]*»/g, '') }
}

const lines = (...rows: string[]): string => `export default {\n  nodes: {\n${rows.join('')}  },\n}\n`

test.each([
  ['the first', lines(`«    c: { address: 'x' },\n»`, `    a: {},\n`)],
  ['in the middle', lines(`    a: {},\n`, `«    c: {\n      address: 'x',\n    },\n»`, `    b: {},\n`)],
  ['the last', lines(`    a: {},\n`, `«    c: {},\n»`)],
  ['the last, without a comma', lines(`    a: {}«,»\n`, `«    c: {}\n»`)],
  ['the only one', lines(`«    c: {},\n»`)],
  ['the only one, without a comma', lines(`«    c: {}\n»`)],
  [
    'with the comments on its line',
    lines(`    a: {}, // one\n`, `«    c: {}, // dead /* x */\n»`, `    b: {}, // two\n`),
  ],
  ['with a comment before its comma', lines(`    a: {},\n`, `«    c: {} /* dead */, // really\n»`)],
  ['with a comment, without a comma', lines(`    a: {}«,» // one\n`, `«    c: {} // dead\n»`)],
  ['but not the comment above it', lines(`    a: {},\n`, `    // rack 2\n`, `«    c: {},\n»`, `    b: {},\n`)],
  ['but not the comment above it, without a comma', lines(`    a: {}«,»\n`, `    // rack 2\n`, `«    c: {}\n»`)],
  ['below an empty line', lines(`    a: {},\n\n`, `«    c: {},\n»`, `\n    b: {},\n`)],
  ['a quoted key', lines(`    a: {},\n`, `«    "c": {},\n»`)],
  ['a shorthand', `const c = { address: 'x' }\n${lines(`    a: {},\n`, `«    c,\n»`)}`],
  ['with a computed value', lines(`«    c: makeNode(3),\n»`, `    a: {},\n`)],
  ['a method', lines(`«    get c() {\n      return {}\n    },\n»`, `    a: {},\n`)],
  ['in brackets', lines(`«    c: ({ address: 'x' } as const),\n»`, `    a: {},\n`)],
  ['after a spread', lines(`    ...others,\n`, `«    c: {},\n»`)],
  ['after a spread, without commas', lines(`    ...others«,»\n`, `«    c: {}\n»`)],
  ['before a spread', lines(`«    c: {},\n»`, `    ...others,\n`)],
  ['before another entry on its last line', lines(`    a: {},\n`, `    «c: {\n    }, »b: {},\n`)],
  ['after another entry on its first line', lines(`    a: {\n    },« c: {\n    },»\n`, `    b: {},\n`)],
  ['one of two entries on a line with a comment', lines(`    a: {}, «c: {}, »// both\n`, `    b: {},\n`)],
  ['the last of two entries on a line with a comment', lines(`    a: {}«,»« c: {}» // both\n`)],
  ['but not a comment that continues on the next line', lines(`    «c: {}, »/* b is\n    special */ b: {},\n`)],
  ['with leading commas', lines(`    a: {}\n`, `    , «c: {}\n    , »b: {}\n`)],
  ['the last, with leading commas', lines(`    a: {}\n`, `«    , c: {}\n»`)],
  ['before the closing brace', `export default { nodes: {\n  a: {}«,»\n  «c: {} »} }\n`],
  ['one line, first', `export default { nodes: { «c: {}, »a: {} } }`],
  ['one line, middle', `export default { nodes: { a: {}, «c: {} /* x */, »/* b */ b: {} } }`],
  ['one line, last', `export default { nodes: { a: {}«,»« c: {}» } }`],
  ['one line, last, with comments', `export default { nodes: { a: {}«,» /* why */« c: {} /* x */» } }`],
  ['one line, last, with a trailing comma', `export default { nodes: { a: {}, «c: {}, »} }`],
  ['one line, only', `export default { nodes: { «c: {} »} }`],
  ['no blanks', `export default {nodes:{a:{}«,»«c:{}»}}`],
  ['no blanks, first', `export default {nodes:{«c:{},»a:{}}}`],
  ['JSON', `export default {\n  "nodes": {\n    "a": {}«,»\n«    "c": {}\n»  }\n}`],
  ['CRLF, tabs', `export default {\r\n\tnodes: {\r\n\t\ta: {},\r\n«\t\tc: {}, // x\r\n»\t},\r\n}\r\n`],
  ['CRLF, without commas', `export default {\r\n  nodes: {\r\n    a: {}«,»\r\n«    c: {}\r\n»  }\r\n}`],
  ['a constant', `const nodes = {\n  a: {},\n«  c: {},\n»} as const\nexport default defineInventory({ nodes })\n`],
  ['but no similar text elsewhere', `// c: {},\nconst x = { c: 1 }\n${lines(`    a: { c: 1 },\n`, `«    c: {},\n»`)}`],
])('removes the entry: %s', (_, marked) => {
  const { edited, text } = removed(marked)
  expect(edited).toEqual({ kind: 'edited', text })
})

test.each([
  [`export default { nodes: makeNodes() }`, 'the parent of nodes.c is computed (line 1)'],
  [`import { nodes } from './site.ts'\nexport default { nodes }`, "comes from './site.ts'"],
  [`export default { nodes: { ...rack1, ...rack2 } }`, 'nodes.c is not set there (line 1)'],
  [`export default { nodes: { [c]: {} } }`, 'nodes.c is not set there (line 1)'],
  [`export const nodes = { c: {} }\nexport default { nodes }`, 'which other files may use'],
  [
    `const nodes = { c: {} }\nconst names = Object.keys(nodes)\nexport default { nodes, sans: names }`,
    'nodes.c is in the constant nodes, which the file also uses elsewhere',
  ],
  [`export default { cluster: 'x' }`, 'nodes.c is not set there'],
  [`export default { nodes: [`, 'not plain TypeScript'],
  [`export default () => ({})`, 'the parent of nodes is computed'],
])('does not edit %j', (source, why) => {
  expect(removeFromSource(source, ['nodes', 'c'])).toEqual({ kind: 'computed', why: expect.stringContaining(why) })
})

test('in any style, only the key is removed and nothing is added', async () => {
  await fc.assert(
    fc.property(root, file, fc.nat(), (value, written, which) => {
      const places = placesIn(value)
      const path = places[which % places.length] as string[]
      const source = `export default ${sourceOf(value, written)}${written.end}`
      const edited = removeFromSource(source, path)
      expect(edited).toMatchObject({ kind: 'edited' })
      const { text } = edited as { text: string }
      expect(read(text)).toEqual(less(value, path))
      expect(isWithin(text, source)).toBe(true)
    }),
    { numRuns: runs(500) },
  )
})

function placesIn(value: Tree, path: string[] = []): string[][] {
  if (typeof value !== 'object' || Array.isArray(value)) return []
  return Object.entries(value).flatMap(([key, each]) => [[...path, key], ...placesIn(each, [...path, key])])
}

function less(value: Tree, path: readonly string[]): Tree {
  const [key = '', ...rest] = path
  const { [key]: inner, ...others } = value as Record<string, Tree>
  return rest.length === 0 ? others : { ...(value as Record<string, Tree>), [key]: less(inner ?? {}, rest) }
}
