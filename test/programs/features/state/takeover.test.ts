import { execFileSync } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

import { describe, expect, test } from 'vitest'

import { usualRelease } from '../../../lab/releases/versions.ts'
import { temporaryFolder } from '../../../unit/pki/openssl.ts'

describe('the inventory in a new directory', () => {
  const main = (nodes: string): string => `import { version } from '../common.ts'
export default { cluster: 'prod', version, nodes: ${nodes}, ssh: { user: 'ana' }, state: { passphrase: 'prompt' } }
`
  const imported = {
    'common.ts': "export { version } from './version.ts'\n",
    'version.ts': `export const version = '${usualRelease}'\n`,
  }
  const literal = main("{ node1: { address: '192.0.2.1' } }")

  function copied(files: Record<string, string | Buffer>, wishes: object, present: Record<string, string> = {}) {
    const [from, to] = [folderWith(files), folderWith(present)]
    const args = [
      join(import.meta.dirname, 'copy-inventory.ts'),
      join(from, 'prod/inventory.ts'),
      JSON.stringify(wishes),
    ]
    const output = execFileSync(process.execPath, args, { cwd: to, encoding: 'utf8' })
    return { output, read: (name: string): string => readFileSync(join(to, name), 'utf8') }
  }

  test('has the files that it imports, also through others and from above, and the new login and addresses', () => {
    const { read } = copied(
      { ...imported, 'prod/inventory.ts': literal },
      { user: 'ben', addresses: { node1: '192.0.2.9' } },
    )
    expect(read('prod/inventory.ts')).toBe(literal.replace('ana', 'ben').replace('.2.1', '.2.9'))
    expect(read('version.ts')).toBe(imported['version.ts'])
  })

  test('gets its values as JSON beside it, if it reads a file that the state lacks', () => {
    const nodes = "JSON.parse(process.getBuiltinModule('fs').readFileSync(import.meta.dirname + '/nodes.txt', 'utf8'))"
    const files = {
      ...imported,
      'prod/inventory.ts': main(nodes),
      'prod/nodes.txt': '{"node1":{"address":"192.0.2.1"}}',
    }
    const { output, read } = copied(files, {})
    expect(output).toMatch(/cannot be used here[^]*prod.values.json\n$/)
    expect(JSON.parse(read('prod/prod.values.json'))).toMatchObject({ nodes: { node1: { address: '192.0.2.1' } } })
  })

  test('in UTF-16 is written as UTF-8 if it is edited, and otherwise as it was', () => {
    const bytes = Buffer.from(`\uFEFF${literal}`, 'utf16le')
    const files = { ...imported, 'prod/inventory.ts': bytes }
    expect(copied(files, { user: 'ben' }).read('prod/inventory.ts')).toBe(literal.replace('ana', 'ben'))
    expect(copied(files, {}).read('prod/inventory.ts')).toBe(bytes.toString())
  })

  test('overwrites no file', () => {
    const present = { 'prod/inventory.ts': 'mine', 'version.ts': 'mine' }
    const { output, read } = copied({ ...imported, 'prod/inventory.ts': literal }, { user: 'ben' }, present)
    expect(Object.keys(present).map(read)).toEqual(['mine', 'mine'])
    expect(output).toContain('version.ts differs')
  })
})

function folderWith(files: Record<string, string | Buffer>): string {
  const folder = temporaryFolder()
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), content)
  }
  return folder
}
