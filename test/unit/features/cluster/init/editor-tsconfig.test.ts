import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterEach, beforeEach, expect, test } from 'vitest'

import { addInstalledTypes, ownInstallation } from '#features/cluster/init/editor-help.ts'

let home: string
let site: string

beforeEach(() => {
  const folder = mkdtempSync(join(tmpdir(), 'etcd-deploy-tsconfig-'))
  home = join(folder, 'lib')
  site = join(folder, 'site')
  mkdirSync(join(home, 'dist/src'), { recursive: true })
  mkdirSync(site)
  writeFileSync(join(home, 'dist/src/index.d.ts'), '')
})
afterEach(() => rmSync(join(home, '..'), { recursive: true }))

test('only a program with its own Node.js beside the types needs a tsconfig.json', () => {
  expect(ownInstallation(join(home, 'node/bin/node'))).toBe(home)
  expect(ownInstallation('/usr/bin/node')).toBeUndefined()
})

test('writes a tsconfig.json that leads to the installed types', async () => {
  const file = join(site, 'tsconfig.json')
  expect(await addInstalledTypes(home, site)).toEqual({ kind: 'written', file })
  expect(JSON.parse(readFileSync(file, 'utf8'))).toMatchObject({
    compilerOptions: { paths: { 'etcd-deploy': [join(home, 'dist/src/index.d.ts')] } },
  })
  expect(await addInstalledTypes(home, site)).toEqual({ kind: 'there', file })
})

test('does not change an existing tsconfig.json of the repository, but tells what it lacks', async () => {
  mkdirSync(join(site, '.git'))
  mkdirSync(join(site, 'prod'))
  const file = join(site, 'tsconfig.json')
  writeFileSync(file, '{}')
  const { kind, advice } = await addInstalledTypes(home, join(site, 'prod'))
  expect(kind).toBe('lacking')
  expect(advice).toBe(`add "paths": {"etcd-deploy":["${home}/dist/src/index.d.ts"]} to the compilerOptions in ${file}`)
  expect(readFileSync(file, 'utf8')).toBe('{}')
  expect(readdirSync(join(site, 'prod'))).toEqual([])
})
