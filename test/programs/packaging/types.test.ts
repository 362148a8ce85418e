import { execFile } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'

import { expect, test } from 'vitest'

import { addTypesOf } from '#features/cluster/init/editor-help.ts'

const run = promisify(execFile)
const repository = fileURLToPath(new URL('../../..', import.meta.url))

const plainInventory = `import { defineInventory } from 'etcd-deploy'
export default defineInventory({ cluster: 'prod', version: '3.6.18', nodes: { node1: { address: '10.0.0.1' } } })
`

const inventory = `import { readFileSync } from 'node:fs'
import { defineInventory } from 'etcd-deploy'
const address = readFileSync(process.env.ADDRESS ?? 'address', 'utf8')
const nodes = await Promise.resolve({ node1: { address } })
export default defineInventory({ cluster: 'prod', version: '3.6.18', nodes })
`

test('the types of an installation need no other package, and use those of Node.js if they exist', async () => {
  const home = mkdtempSync(join(tmpdir(), 'etcd-deploy-types-'))
  const site = join(home, 'site')
  try {
    const tsc = join(repository, 'node_modules/.bin/tsc')
    await run(tsc, ['-p', buildConfig(home)])
    await run(process.execPath, [join(repository, 'packaging/declarations.ts')], { cwd: home })
    mkdirSync(site)
    const problems = async (text: string): Promise<string> => {
      writeFileSync(join(site, 'inventory.ts'), text)
      return (await run(tsc, ['-p', site]).catch((error: { stdout: string }) => error)).stdout
    }
    const compilerOptions = { noEmit: true, paths: { 'etcd-deploy': [join(home, 'dist/src/index.d.ts')] } }
    writeFileSync(join(site, 'tsconfig.json'), JSON.stringify({ compilerOptions }))
    expect(await problems(plainInventory)).toBe('')

    rmSync(join(site, 'tsconfig.json'))
    mkdirSync(join(home, 'node_modules/@types'), { recursive: true })
    symlinkSync(join(repository, 'node_modules/@types/node'), join(home, 'node_modules/@types/node'))
    await addTypesOf(home, site)
    expect(await problems(inventory)).toBe('')
    // This type comes from another directory, and would accept anything if its import did not resolve.
    expect(await problems(inventory.replace('nodes })', 'nodes, settings: { qouta: 1 } })'))).toMatch(/qouta/)
    expect(await problems(inventory.replace('cluster:', 'clustre:'))).toMatch(/clustre/)
  } finally {
    rmSync(home, { recursive: true, force: true })
  }
})

/** Builds the types into another directory. There, TypeScript would take `etcd-deploy` for the last build in dist/, which may be old. */
function buildConfig(home: string): string {
  const compilerOptions = {
    outDir: join(home, 'dist'),
    paths: { 'etcd-deploy': [join(repository, 'src/index.ts')] },
    typeRoots: [join(repository, 'node_modules/@types')],
  }
  const config = join(home, 'tsconfig.json')
  writeFileSync(config, JSON.stringify({ extends: join(repository, 'tsconfig.build.json'), compilerOptions }))
  return config
}
