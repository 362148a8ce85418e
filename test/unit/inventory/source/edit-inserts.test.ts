import { expect, test } from 'vitest'

import { editInventory } from '#inventory/source/edit.ts'

const client = { path: ['a', 'client', 'port'], to: 2479 }
const peer = { path: ['a', 'peer', 'port'], to: 2480 }
const peerAddress = { path: ['a', 'peer', 'address'], to: '10.0.0.9' }

/** `|` marks the places of the insertions: removing the marks gives the source, replacing them by the texts gives the edited one. */
function inserted(marked: string, ...texts: string[]): { source: string; edited: string } {
  const rest = [...texts]
  return { source: marked.replaceAll('|', ''), edited: marked.replaceAll('|', () => rest.shift() ?? '') }
}

test.each([
  ['one line', `export default { a: { address: 'x'| } }`, [`, client: { port: 2479 }`]],
  ['one line with a trailing comma', `export default { a: { address: 'x',| } }`, [` client: { port: 2479 },`]],
  ['no blanks', `export default {a:{address:'x'|}}`, [`,client:{port:2479}`]],
  ['an empty record', `export default { a: {|} }`, [` client: { port: 2479 } `]],
  ['a comment at the end', `export default { a: { address: 'x' /* y */| } }`, [`, client: { port: 2479 }`]],
  ['several lines', `export default {\n  a: {\n    address: 'x',|\n  },\n}\n`, [`\n    client: { port: 2479 },`]],
  [
    'several lines without a trailing comma',
    `export default {\n  a: {\n    address: 'x'||\n  }\n}\n`,
    [`,`, `\n    client: { port: 2479 }`],
  ],
  [
    'tabs, CRLF',
    `export default {\r\n\ta: {\r\n\t\taddress: 'x',|\r\n\t},\r\n}\r\n`,
    [`\r\n\t\tclient: { port: 2479 },`],
  ],
  [
    'comments on the same line and below',
    `export default {\n  a: {\n    address: 'x', // main, of old|\n    // client: later\n  },\n}`,
    [`\n    client: { port: 2479 },`],
  ],
  [
    'a comment at the place of the comma',
    `export default {\n  a: {\n    address: 'x'| // it, is|\n  }\n}`,
    [`,`, `\n    client: { port: 2479 }`],
  ],
  ['empty lines', `export default {\n  a: {|\n  },\n}`, [`\n    client: { port: 2479 },`]],
  ['JSON', `export default {\n  "a": {\n    "address": "x"||\n  }\n}`, [',', `\n    "client": { "port": 2479 }`]],
  ['blanks at the end', `export default {\n  a: {\n    address: 'x',  |\n  },\n}`, [`\n    client: { port: 2479 },`]],
  ['two entries on a line', `export default {\n  a: {\n    x: 1, y: 2,| // z\n  },\n}`, [` client: { port: 2479 },`]],
  ['an existing record', `export default { a: { client: { listen: '::'| }, peer: {} } }`, [`, port: 2479`]],
  ['a constant', `const a = { address: 'x'| } as const\nexport default { a }`, [`, client: { port: 2479 }`]],
])('inserts an entry in the same style: %s', (_, marked, texts) => {
  const { source, edited } = inserted(marked, ...texts)
  expect(editInventory(source, [client])).toEqual({ kind: 'edited', text: edited })
})

test.each([
  [
    'one line',
    `export default { a: { address: "x"| } }`,
    [`, client: { port: 2479 }, peer: { port: 2480, address: "10.0.0.9" }`],
  ],
  [
    'several lines',
    `export default {\n  a: {\n    address: "x"||\n  }\n}`,
    [`,`, `\n    client: { port: 2479 },\n    peer: { port: 2480, address: "10.0.0.9" }`],
  ],
  [
    'an existing record and a new one',
    `export default { a: { peer: { listen: "::"| }, address: "x",| } }`,
    [`, port: 2480, address: "10.0.0.9"`, ` client: { port: 2479 },`],
  ],
])('inserts several entries at once: %s', (_, marked, texts) => {
  const { source, edited } = inserted(marked, ...texts)
  expect(editInventory(source, [client, peer, peerAddress])).toEqual({ kind: 'edited', text: edited })
})

test('inserts a list and replaces a value at once', () => {
  const edits = [
    { path: ['a', 'address'], from: 'x', to: 'y' },
    { path: ['a', 'client', 'advertise', 0], to: 'one' },
    { path: ['a', 'client', 'advertise', 1], to: 'two' },
  ]
  const text = `export default { a: { address: 'y', client: { advertise: ['one', 'two'] } } }`
  expect(editInventory(`export default { a: { address: 'x' } }`, edits)).toEqual({ kind: 'edited', text })
})

test.each([
  [`export default { a: { ...site, address: 'x' } }`, 'a.client may come from a spread in the object (line 1)'],
  [`export default { a: { client: makeClient() } }`, 'the parent of a.client.port is computed (line 1)'],
  [`export default { a: { client: { port: 2379 } } }`, 'a.client.port is already set to 2379'],
  [`const both = {}\nexport default { a: both, b: both }`, 'the constant both, which the file also uses elsewhere'],
  [`export default { a: ['x'] }`, 'the parent of a.client is computed'],
])('does not insert into %j', (source, why) => {
  expect(editInventory(source, [client])).toEqual({ kind: 'computed', why: expect.stringContaining(why) })
})
