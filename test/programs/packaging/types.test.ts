import { execFile } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'

import { afterAll, afterEach, beforeAll, expect, test } from 'vitest'

import { addInstalledTypes } from '#features/cluster/init/editor-help.ts'
import { usualRelease } from '../../lab/releases/versions.ts'

const run = promisify(execFile)
const repository = fileURLToPath(new URL('../../..', import.meta.url))

const plainInventory = `import { defineInventory } from 'etcd-deploy'
export default defineInventory({ cluster: 'prod', version: '${usualRelease}', nodes: { node1: { address: '10.0.0.1' } } })
`

const inventory = `import { readFileSync } from 'node:fs'
import { defineInventory } from 'etcd-deploy'
const address = readFileSync(process.env.ADDRESS ?? 'address', 'utf8')
const nodes = await Promise.resolve({ node1: { address } })
export default defineInventory({ cluster: 'prod', version: '${usualRelease}', nodes })
`

const tsc = join(repository, 'node_modules/.bin/tsc')
/** An installation of the package, with only its types. */
let home: string

beforeAll(async () => {
  home = mkdtempSync(join(tmpdir(), 'etcd-deploy-types-'))
  await run(tsc, ['-p', buildConfig()])
  await run(process.execPath, [join(repository, 'packaging/declarations.ts')], { cwd: home })
}, 120_000)

afterEach(() => rmSync(join(home, 'node_modules'), { recursive: true, force: true }))
afterAll(() => rmSync(home, { recursive: true, force: true }))

test('the types of an installation need no other package, and use those of Node.js if they exist', async () => {
  const site = mkdtempSync(join(home, 'site-'))
  const problems = (text: string): Promise<string> => {
    writeFileSync(join(site, 'inventory.ts'), text)
    return typeErrors(site)
  }
  const compilerOptions = { noEmit: true, paths: { 'etcd-deploy': [join(home, 'dist/src/index.d.ts')] } }
  writeFileSync(join(site, 'tsconfig.json'), JSON.stringify({ compilerOptions }))
  expect(await problems(plainInventory)).toBe('')

  rmSync(join(site, 'tsconfig.json'))
  installNodeTypes()
  await addInstalledTypes(home, site)
  expect(await problems(inventory)).toBe('')
  // This type comes from another directory, and would accept anything if its import did not resolve.
  expect(await problems(inventory.replace('nodes })', 'nodes, settings: { qouta: 1 } })'))).toMatch(/qouta/)
  expect(await problems(inventory.replace('cluster:', 'clustre:'))).toMatch(/clustre/)
})

test('copies of the examples and of playbooks/up.ts need only the exports of the package', async () => {
  const site = mkdtempSync(join(home, 'site-'))
  cpSync(join(repository, 'docs/examples'), site, { recursive: true })
  cpSync(join(repository, 'playbooks/up.ts'), join(site, 'up.ts'))
  installNodeTypes()
  await addInstalledTypes(home, site)
  expect(await typeErrors(site)).toBe('')

  writeFileSync(join(site, 'kubernetes/private.ts'), "export { stopAll } from 'etcd-deploy'\n")
  expect(await typeErrors(site)).toMatch(/stopAll/)
})

async function typeErrors(site: string): Promise<string> {
  return (await run(tsc, ['-p', site]).catch((error: { stdout: string }) => error)).stdout
}

function installNodeTypes(): void {
  mkdirSync(join(home, 'node_modules/@types'), { recursive: true })
  symlinkSync(join(repository, 'node_modules/@types/node'), join(home, 'node_modules/@types/node'))
}

/** Builds the types into another directory. There, TypeScript would take `etcd-deploy` for the last build in dist/, which may be old. */
function buildConfig(): string {
  const compilerOptions = {
    outDir: join(home, 'dist'),
    paths: { 'etcd-deploy': [join(repository, 'src/index.ts')] },
    typeRoots: [join(repository, 'node_modules/@types')],
  }
  const config = join(home, 'tsconfig.json')
  writeFileSync(config, JSON.stringify({ extends: join(repository, 'tsconfig.build.json'), compilerOptions }))
  return config
}
