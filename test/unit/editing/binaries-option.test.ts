import { relative } from 'node:path'

import { expect, test } from 'vitest'

import { readBinariesOption } from '#editing/binaries-option.ts'

const inventory = `${import.meta.dirname}/inventory.ts`

test.each<[string, unknown]>([
  ['source', 'source'],
  ['https://example.com/v{version}/{file}', { mirror: 'https://example.com/v{version}/{file}' }],
  ['installed:/usr/local/bin', { installed: '/usr/local/bin' }],
  [import.meta.dirname, { folder: import.meta.dirname }],
  [relative('.', import.meta.filename), { file: './binaries-option.test.ts' }],
])('reads --binaries %s', async (text, source) => {
  expect(await readBinariesOption(text, inventory)).toEqual(source)
})

test.each(['', 'missing.tar.gz', 'https://example.com/etcd.tar.gz', 'installed:bin'])('rejects %j', async (text) => {
  await expect(readBinariesOption(text, inventory)).rejects.toThrow(/^--binaries: /)
})
