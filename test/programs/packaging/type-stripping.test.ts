import { execFileSync, spawnSync } from 'node:child_process'
import { cpSync, globSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import { usualRelease } from '../../lab/releases/versions.ts'

const repository = join(import.meta.dirname, '../../..')
/** Holds an installation without node_modules, and the user's files. */
const folder = realpathSync(mkdtempSync(join(tmpdir(), 'type stripping ')))

const inventory = `{ cluster: 'prod', version: '${usualRelease}', nodes: { a: { address } } }`
const files = {
  'inventory.ts': `import { defineInventory, type Inventory } from 'etcd-deploy'
import { address } from './site.ts'
export default defineInventory(${inventory} satisfies Inventory)`,
  'site.ts': Buffer.from(`\uFEFFexport const address: string = '10.0.0.7'`, 'utf16le'),
  'module.mts': `import { address } from './site.ts'\nexport default ${inventory} as const`,
  'common.cts': `const address: string = '10.0.0.7'\nmodule.exports = ${inventory}`,
  'script.mjs': `import { address } from './site.ts'\nexport default ${inventory}`,
  'enum.ts': `const a: number = 1\nenum Size { small }\nexport default { a, Size }`,
  'syntax.ts': `export default {\n  a: [1\n  b: 2,\n}`,
  'syntax.mjs': `export default {\n  a: [1\n  b: 2,\n}`,
  'sibling.ts': `export { default } from './syntax.ts'`,
  'twice.ts': `const a: number = 1\nconst a = 2`,
  'throws.ts': `interface Site {\n  name: string\n}\nthrow new Error('SITE is not set')`,
  'type.ts': `import { Inventory } from 'etcd-deploy'\nexport default {} as Inventory`,
  'playbook.ts': `import type { Playbook } from 'etcd-deploy'\nexport const playbook: Playbook[] = []`,
}

beforeAll(() => {
  execFileSync(process.execPath, ['packaging/bundle.ts', join(folder, 'installed/dist/bundle')], { cwd: repository })
  for (const part of ['bin', 'package.json'])
    cpSync(join(repository, part), join(folder, 'installed', part), { recursive: true })
  for (const [name, content] of Object.entries(files)) writeFileSync(join(folder, name), content)
}, 120_000)
afterAll(() => rmSync(folder, { recursive: true, force: true }))

function run(nodeFlags: string[], ...args: string[]) {
  const words = [...nodeFlags, 'installed/bin/etcd-deploy.js', ...args]
  return spawnSync(process.execPath, words, { cwd: folder, encoding: 'utf8', env: { HOME: folder } })
}

// The flag alone is not enough: Node would still strip a file to which a hook gives a TypeScript format.
const refusingHook = `import { registerHooks } from 'node:module'
registerHooks({
  load(url, context, nextLoad) {
    if (context.format?.endsWith('-typescript')) throw new Error('Node.js is not compiled with TypeScript support')
    return nextLoad(url, context)
  },
})`
const withoutStripping = [
  '--no-experimental-strip-types',
  `--import=data:text/javascript,${encodeURIComponent(refusingHook)}`,
]

describe("a Node without type stripping, like Debian's", () => {
  test.each(['inventory.ts', 'module.mts', 'common.cts', 'script.mjs'])('loads %s', (file) => {
    expect(run(withoutStripping, 'inventory', file)).toMatchObject({
      status: 0,
      stdout: expect.stringContaining('10.0.0.7'),
      stderr: '',
    })
  })

  test('loads a playbook', () => {
    expect(run(withoutStripping, 'run', 'playbook.ts').stderr).toContain('(it exports playbook)')
  })

  test.each([
    ['enum.ts', /enum\.ts:2: TypeScript enum is not supported.*Instead of an enum/s],
    ['syntax.ts', /syntax\.ts:3: Expected ','/],
    ['syntax.mjs', /syntax\.mjs:3: Unexpected identifier/],
    ['sibling.ts', /syntax\.ts:3: Expected ','/],
    ['twice.ts', /twice\.ts: Identifier 'a' has already been declared/],
    ['throws.ts', /throws\.ts:4: the inventory throws: SITE is not set/],
    ['type.ts', /type\.ts:1: The requested module.*import type \{ Inventory \}/s],
  ])('explains the error in %s like any other Node', (file, message) => {
    const expected = { status: 2, stderr: expect.stringMatching(message) }
    expect(run(withoutStripping, 'inventory', file)).toMatchObject(expected)
    expect(run([], 'inventory', file)).toMatchObject(expected)
  })
})

test('a Node with type stripping does not load the library', () => {
  const chunks = globSync('installed/dist/bundle/chunks/strip-types-*.js', { cwd: folder })
  expect(chunks).toHaveLength(1)
  for (const chunk of chunks) rmSync(join(folder, chunk))
  expect(run([], 'inventory').status).toBe(0)
})
