import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { describe, expect, test } from 'vitest'

import { Secret } from '#base/secret.ts'
import { decodeText } from '#base/text-file.ts'
import { readIdentities } from '#host/auth/identity.ts'
import { hostKeyCheck } from '#host/known-hosts/host-key.ts'
import { readForeignCa } from '#pki/foreign/read-ca.ts'
import { ed25519Pair } from '../../instruments/ed25519-pair.ts'
import { usualRelease } from '../../lab/releases/versions.ts'
import { ecdsa, ed25519, keyBytes, line } from '../../unit/host/known-hosts/host-keys.ts'
import { sshTarget } from '../../unit/host/target.ts'
import { caExtensions, opensslCa } from '../../unit/pki/foreign-material.ts'

const encodings: Record<string, (text: string) => Buffer> = {
  'UTF-8': (text) => Buffer.from(text),
  'UTF-8 with a byte-order mark': (text) => Buffer.from(`\uFEFF${text}`),
  'UTF-16, as Notepad and PowerShell save it': (text) => Buffer.from(`\uFEFF${text}`, 'utf16le'),
  'UTF-16, most significant byte first': (text) => Buffer.from(`\uFEFF${text}`, 'utf16le').swap16(),
}
const ca = opensslCa(...caExtensions)
const folder = mkdtempSync(join(tmpdir(), 'text-file-'))
function saved(name: string, bytes: Buffer | string): string {
  writeFileSync(join(folder, name), bytes)
  return join(folder, name)
}

describe.each(Object.entries(encodings))('a file in %s', (_, encode) => {
  const text = 'first\r\nMüller 🔒\n'

  test('can be read', () => {
    expect(decodeText(encode(text), 'file')).toBe(text)
  })

  test('can be an inventory, with the files that it imports', () => {
    saved('site.ts', encode(`export const organization: string = 'Müller'\n`))
    const inventory = saved(
      'inventory.ts',
      encode(`import { organization } from './site.ts'
export default { cluster: organization, version: '${usualRelease}', nodes: {} }\n`),
    )
    // Node loads these files, but vitest would load them in its own way
    const script = `const { readInventory } = await import(${JSON.stringify(new URL('../../../src/inventory/load.ts', import.meta.url).href)})
      console.log((await readInventory(${JSON.stringify(inventory)})).inventory.cluster)`
    expect(execFileSync(process.execPath, ['--input-type=module', '-e', script]).toString()).toBe('Müller\n')
  })

  test('can be known_hosts, which gets new keys in the same encoding', async () => {
    const file = saved('known_hosts', encode(line('10.0.0.1', ed25519)))
    const check = (host: string) => hostKeyCheck('node1', { host, port: 22, knownHosts: [file] }, async () => true)
    await (await check('10.0.0.2')).verify(keyBytes(ecdsa))
    expect(readFileSync(file)).toEqual(encode(line('10.0.0.1', ed25519) + line('10.0.0.2', ecdsa)))
    await expect((await check('10.0.0.1')).verify(keyBytes(ecdsa))).rejects.toThrow('the host key has CHANGED')
  })

  test('can be an SSH key', async () => {
    const key = saved('id_ed25519', encode(ed25519Pair().private))
    const found = await readIdentities(sshTarget({ host: '10.0.0.1', key: [key] }), [], async () => new Secret(''))
    expect(found).toMatchObject([{ kind: 'key' }])
  })

  test('can be the certificate and the key of a CA', async () => {
    const [cert, key] = [ca.cert, ca.key].map((file, index) => saved(`ca${index}`, encode(readFileSync(file, 'utf8'))))
    const read = await readForeignCa({ cert: cert ?? '', key: key ?? '' }, new Date(), async () => new Secret(''))
    expect(read.certificate.subject).toBe('CN=foreign CA')
  })
})

test.each([
  ['windows-1252', Buffer.from('first\r\nM\xfcller\r\n', 'latin1'), 'inventory.ts:2 is not valid UTF-8'],
  ['half a character of UTF-16', Buffer.from('\uFEFFa\n\n\uD83D', 'utf16le'), 'inventory.ts:3 is not valid'],
  ['UTF-16 without a byte-order mark', Buffer.from('secret', 'utf16le'), 'inventory.ts:1 is not valid'],
])('text in %s is refused with its line', (_, bytes, message) => {
  expect(() => decodeText(bytes, 'inventory.ts')).toThrow(message)
})

test('valid UTF-8 may contain the replacement character', () => {
  expect(decodeText(Buffer.from('// M\uFFFDller'), 'inventory.ts')).toBe('// M\uFFFDller')
})

test('known_hosts in UTF-16 without a byte-order mark is refused, so that a changed key does not pass for a new one', async () => {
  const file = saved('known_hosts', Buffer.from(line('10.0.0.1', ed25519), 'utf16le'))
  const check = hostKeyCheck('node1', { host: '10.0.0.1', port: 22, knownHosts: [file] }, async () => true)
  await expect(check).rejects.toMatchObject({ exitCode: 2, message: expect.stringContaining(file) })
})
