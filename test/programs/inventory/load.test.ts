import { execFile } from 'node:child_process'
import { mkdir, mkdtemp, realpath, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'

import { afterAll, beforeAll, describe, expect, test } from 'vitest'

import { usualRelease } from '../../lab/releases/versions.ts'

/** A directory outside the repository, without node_modules beside or above it, as for a globally installed CLI. */
let folder: string

beforeAll(async () => {
  folder = await realpath(await mkdtemp(join(tmpdir(), 'etcd-deploy-inventory-')))
})
afterAll(() => rm(folder, { recursive: true, force: true }))

interface Outcome {
  cluster?: {
    name: string
    file: string
    warnings: string[]
    pki: { dir: string }
    nodes: { name: string; ssh: { host: string; port: number } }[]
  }
  message?: string
  next?: string[]
  tried?: string
  exitCode?: number
  problems?: { message: string; next: string[] }[]
}

/** Loads inventories in a separate Node process, as vitest replaces Node's imports. */
async function loadAll(paths: (string | null)[], cwd: string): Promise<{ outcomes: Outcome[]; stderr: string }> {
  const script = `
    const { loadInventory } = await import(${JSON.stringify(new URL('../../../src/inventory/load.ts', import.meta.url).href)})
    const outcomes = []
    for (const path of ${JSON.stringify(paths)}) {
      outcomes.push(await loadInventory(path ?? undefined).then(
        (cluster) => ({ cluster }),
        (error) => ({ ...error, message: error.message, problems: error.problems?.map(({ message, next }) => ({ message, next })) }),
      ))
    }
    console.log(JSON.stringify(outcomes))`
  const env = { ...process.env, SITE: 'berlin', HOME: folder }
  const { stdout, stderr } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', script], {
    cwd,
    env,
  })
  return { outcomes: JSON.parse(stdout) as Outcome[], stderr }
}

async function load(path: string | undefined, cwd = folder): Promise<Outcome & { stderr: string }> {
  const { outcomes, stderr } = await loadAll([path ?? null], cwd)
  return { ...outcomes[0], stderr }
}

async function write(files: Record<string, string>): Promise<void> {
  for (const [name, text] of Object.entries(files)) {
    await mkdir(dirname(join(folder, name)), { recursive: true })
    await writeFile(join(folder, name), text)
  }
}

/** The example of the README. */
const example = `import { defineInventory } from 'etcd-deploy'

export default defineInventory({
  cluster: 'prod',
  version: '${usualRelease}',
  nodes: {                                   // a record: names are unique, edits are exact
    node1: { address: '10.0.0.1' },
    node2: { address: '10.0.0.2' },
    node3: { address: '10.0.0.3', ssh: { host: '203.0.113.9', port: 2222 } },
  },
  ssh: { user: 'deploy', key: '~/.ssh/id_ed25519', sudo: true },
  binaries: 'official',
  settings: { 'quota-backend-bytes': '8GiB', 'auto-compaction-retention': '1h' },   // etcd's own flag names
  tls: { mode: 'mutual', sans: ['etcd.example.com'], leafDays: 365, caYears: 10, clients: { apiserver: { cn: 'kube-apiserver-etcd-client' } } },
})
`
const small = (cluster: string) =>
  `export default { cluster: '${cluster}', version: '${usualRelease}', nodes: { a: { address: '10.0.0.1' } } }\n`

describe('an inventory without a path', () => {
  test('is found in the current directory or above it, without anything installed there', async () => {
    await write({ '.ssh/id_ed25519': '', 'example/inventory.ts': example, 'example/deep/er/notes.txt': '' })
    for (const cwd of ['example', 'example/deep/er']) {
      const { cluster, stderr } = await load(undefined, join(folder, cwd))
      expect(cluster).toMatchObject({
        name: 'prod',
        file: join(folder, 'example/inventory.ts'),
        pki: { dir: join(folder, 'example/pki') },
      })
      expect(cluster?.nodes.map(({ ssh }) => `${ssh.host}:${ssh.port}`)).toEqual([
        '10.0.0.1:22',
        '10.0.0.2:22',
        '203.0.113.9:2222',
      ])
      expect(stderr).toBe('')
    }
  })

  test.each(['inventory.js', 'etcd-deploy.config.ts', 'etcd-deploy.config.mjs'])(
    'is found by the name %s',
    async (name) => {
      const place = `names/${name.replace('.', '-')}`
      await write({ [`${place}/${name}`]: small('named'), [`${place}/package.json`]: '{ "type": "module" }' })
      expect((await load(undefined, join(folder, place))).cluster).toMatchObject({ name: 'named' })
    },
  )

  test('is missing: the error lists the names and the directory', async () => {
    await write({ 'nowhere/config.ts': small('other'), 'nowhere/.etcd-deployrc.json': '{}' })
    const outcome = await load(undefined, join(folder, 'nowhere'))
    expect(outcome).toMatchObject({
      exitCode: 2,
      message: `no inventory in ${join(folder, 'nowhere')} or any directory above it`,
    })
    expect(outcome.tried).toMatch(/inventory\.ts.*etcd-deploy\.config\.ts/)
  })

  test('is a broken link: the command does not use the inventory of another cluster above it', async () => {
    await write({ 'link/inventory.ts': small('above'), 'link/below/notes.txt': '' })
    await symlink('gone.ts', join(folder, 'link/below/inventory.ts'))
    const { message, exitCode } = await load(undefined, join(folder, 'link/below'))
    expect({ message, exitCode }).toEqual({
      message: `${join(folder, 'link/below/inventory.ts')} exists but cannot be read`,
      exitCode: 2,
    })
  })

  test('fails with ENOENT: the command does not use the inventory above it either', async () => {
    const reads = `import { readFileSync } from 'node:fs'\nexport default readFileSync('gone.txt')\n`
    await write({ 'enoent/inventory.ts': small('above'), 'enoent/below/inventory.ts': reads })
    const { message } = await load(undefined, join(folder, 'enoent/below'))
    expect(message).toMatch(/^\/.*enoent\/below\/inventory\.ts:2: the inventory throws: ENOENT/)
  })
})

describe('an inventory with a path', () => {
  test('can import other files and read the environment, also if package.json sets commonjs', async () => {
    await write({
      'site/package.json': '{ "type": "commonjs" }',
      'site/prod.ts': `import { defineInventory } from 'etcd-deploy'
import type { Inventory } from 'etcd-deploy'
import { address } from './lib/site.ts'
const nodes: Inventory['nodes'] = { node1: { address } }
export default defineInventory({ cluster: process.env.SITE!, version: '${usualRelease}', nodes })`,
      'site/lib/site.ts': `export const address: string = '10.0.0.7'`,
    })
    const { cluster, stderr } = await load('site/prod.ts')
    expect(cluster).toMatchObject({ name: 'berlin', nodes: [{ ssh: { host: '10.0.0.7' } }] })
    expect(stderr).toBe('')
  })

  test('can be a link: relative paths start at the real file', async () => {
    await write({ 'real/inventory.ts': small('linked') })
    await symlink('real/inventory.ts', join(folder, 'linked.ts'))
    expect((await load('linked.ts')).cluster).toMatchObject({
      file: join(folder, 'real/inventory.ts'),
      pki: { dir: join(folder, 'real/pki') },
    })
  })
})

describe('an invalid inventory ends with exit code 2', () => {
  const files: Record<string, string> = {
    'bad/empty.ts': '  \n',
    'bad/named.ts': `export const inventory = {}`,
    'bad/function.ts': `export default () => ({})`,
    'bad/enum.ts': `const a = 1\nenum Size { small }\nexport default { a, Size }`,
    'bad/syntax.ts': `export default {\n  a: [1\n  b: 2,\n}`,
    'bad/syntax.mjs': `export default {\n  a: [1\n  b: 2,\n}`,
    'bad/throws.ts': `const site: string | undefined = undefined\nthrow new Error('SITE is not set')\nexport default site`,
    'bad/late.ts': `await Promise.reject(new Error('late'))\nexport default {}`,
    'bad/import.ts': `import { a } from './gone.ts'\nexport default a`,
    'bad/sibling.ts': `import { a } from './syntax.ts'\nexport default a`,
    'bad/inventory.yaml': `cluster: prod`,
    'bad/lines.ts': `export default {
  cluster: 'a', version: '${usualRelease}',
  nodes: {
    node1: { address: '10.0.0.1' },
    node2: { address: '10.0.0.2', adress: '10.0.0.3' },
    node3: { address: '10.0.0.4' },
  },
  ssh: { user: 'root', key: './gone' },
}`,
    'bad/wrong.ts': `export default { cluster: 'a', verison: '${usualRelease}', nodes: {} }`,
  }

  const refused: [string, RegExp][] = [
    ['bad/gone.ts', /^there is no file .*\/bad\/gone\.ts$/],
    ['bad', /bad is a directory: name the inventory in it$/],
    ['bad/empty.ts', /empty\.ts is empty$/],
    ['bad/named.ts', /named\.ts has no default export$/],
    ['bad/function.ts', /function\.ts exports a function/],
    ['bad/enum.ts', /enum\.ts:2: TypeScript enum is not supported/],
    ['bad/syntax.ts', /syntax\.ts:3: Expected ','/],
    ['bad/syntax.mjs', /syntax\.mjs:3: Unexpected identifier 'b'$/],
    ['bad/throws.ts', /throws\.ts:2: the inventory throws: SITE is not set$/],
    ['bad/late.ts', /late\.ts:1: the inventory throws: late$/],
    ['bad/import.ts', /bad\/import\.ts:1: Cannot find module '.*gone\.ts'/],
    ['bad/sibling.ts', /bad\/syntax\.ts:3: Expected ','/],
    ['bad/inventory.yaml', /inventory\.yaml is not an inventory: a TypeScript, JavaScript or JSON file/],
    ['bad/wrong.ts', /wrong\.ts has 3 problems$/],
    ['bad/lines.ts', /lines\.ts has 2 problems$/],
  ]
  let outcomes: Outcome[]
  let stderr: string

  beforeAll(async () => {
    await write(files)
    ;({ outcomes, stderr } = await loadAll(
      refused.map(([path]) => path),
      folder,
    ))
  })

  test.each(refused.map((row, index) => [...row, index] as const))('%s', (_, message, index) => {
    expect(outcomes[index]).toMatchObject({ exitCode: 2, message: expect.stringMatching(message) as string })
  })

  test('each problem names its line', () => {
    const index = refused.findIndex(([path]) => path === 'bad/lines.ts')
    expect(outcomes[index]?.problems?.map(({ message }) => message)).toEqual([
      'lines.ts:5: nodes.node2.adress: unknown key; did you mean address?',
      'lines.ts:8: ssh.key: there is no file ' + join(folder, 'bad/gone'),
    ])
  })

  test('Node prints nothing to stderr', () => {
    expect(stderr).toBe('')
  })
})

describe('the error for TypeScript that Node cannot run suggests a replacement', () => {
  const site = `export const address = '10.0.0.7'\nexport interface Site { address: string }\n`
  const files: Record<string, string> = {
    'hints/site.ts': site,
    'hints/lib/index.ts': site,
    'hints/deeper/nodes.ts': `import { address } from '../site'\nexport const nodes = { a: { address } }\n`,
    'hints/enum.ts': `\nexport enum Size { small }\nexport default {}\n`,
    'hints/constEnum.ts': `const enum Size { small }\nexport default { a: Size.small }\n`,
    'hints/namespace.ts': `namespace Site { export const a = 1 }\nexport default { a: Site.a }\n`,
    'hints/property.ts': `class Site { constructor(readonly a: string) {} }\nexport default new Site('x')\n`,
    'hints/equals.ts': `import fs = require('node:fs')\nexport default { fs }\n`,
    'hints/ending.ts': `// where it is\nimport { address } from './site'\nexport default { address }\n`,
    'hints/otherEnding.ts': `import { address } from "./site.js"\nexport default { address }\n`,
    'hints/folder.ts': `import { address } from './lib'\nexport default { address }\n`,
    'hints/second.ts': `import { nodes } from './deeper/nodes.ts'\nexport default { nodes }\n`,
    'hints/type.ts': `import { defineInventory, Inventory } from 'etcd-deploy'\nexport default defineInventory({} as Inventory)\n`,
    'hints/private.ts': `import { stopAll } from '#steps/stop.ts'\nexport default { stopAll }\n`,
    'hints/package.ts': `import { z } from 'not-installed'\nexport default { z }\n`,
  }
  const hints: [string, RegExp, RegExp][] = [
    ['enum', /enum\.ts:2: TypeScript enum is not supported/, /Instead of an enum: const Size = \{/],
    ['constEnum', /constEnum\.ts:1: TypeScript enum is not/, /Instead of an enum/],
    ['namespace', /namespace\.ts:1: TypeScript namespace declaration/, /Instead of a namespace: a separate file/],
    ['property', /property\.ts:1: TypeScript parameter property/, /set it in the constructor/],
    ['equals', /equals\.ts:1: TypeScript import equals/, /import … from/],
    ['ending', /hints\/ending\.ts:2: Cannot find module/, /with its extension: '\.\/site\.ts'\.$/],
    ['otherEnding', /otherEnding\.ts:1: Cannot find module/, /with its extension: '\.\/site\.ts'\.$/],
    ['folder', /folder\.ts:1: Directory import/, /with its extension: '\.\/lib\/index\.ts'\.$/],
    ['second', /hints\/deeper\/nodes\.ts:1: Cannot find module/, /with its extension: '\.\.\/site\.ts'\.$/],
    [
      'type',
      /type\.ts:1: The requested module/,
      /^If Inventory is a type: import type \{ Inventory \} from 'etcd-deploy'.*docs\/playbooks\.md$/,
    ],
    ['private', /private\.ts imports a private step/, /copy only up\.ts/],
    ['package', /package\.ts:1: Cannot find package 'not-installed'/, /npm install not-installed\.$/],
  ]
  let outcomes: Outcome[]

  beforeAll(async () => {
    await write(files)
    ;({ outcomes } = await loadAll(
      hints.map(([name]) => `hints/${name}.ts`),
      folder,
    ))
  })

  test.each(hints.map((row, index) => [...row, index] as const))('%s', (_, message, hint, index) => {
    expect(outcomes[index]).toMatchObject({
      exitCode: 2,
      message: expect.stringMatching(message) as string,
      next: [expect.stringMatching(hint) as string],
    })
  })
})

test('a key that was pasted a second time is named, but not the same key of another object', async () => {
  const inventory = (pasted: string): string => `export default {
  ${pasted}
  cluster: 'prod', version: '${usualRelease}', nodes: { one: { address: '10.1.0.1',
    settings: {} } },
  settings: {},
}`
  await writeFile(join(folder, 'twice.ts'), inventory("settings: { 'log-level': 'warn' },"))
  await writeFile(join(folder, 'once.ts'), inventory(''))
  const { outcomes } = await loadAll(['twice.ts', 'once.ts'], folder)
  expect(outcomes.map(({ cluster }) => cluster?.warnings.filter((each) => each.includes('merge')))).toEqual([
    ['settings is set in line 2 and line 5, and only the last one counts: merge them, or rename one'],
    [],
  ])
})
