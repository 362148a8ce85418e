import { X509Certificate, createPrivateKey } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createSecureContext } from 'node:tls'

import { describe, expect, test } from 'vitest'

import { exitCode } from '#base/errors.ts'
import { Secret } from '#base/secret.ts'
import { makePkcs12 } from '#pki/encoding/make-pkcs12.ts'
import { readPkcs12 } from '#pki/foreign/read-pkcs12.ts'
import { readKey } from '#pki/keys.ts'
import { makeLeaf } from '#pki/leaf.ts'
import { caExtensions, ecKey, opensslCa, passphrase } from '../../unit/pki/foreign-material.ts'
import { openssl, temporaryFolder } from '../../unit/pki/openssl.ts'
import { leafRequest, sampleCa } from '../../unit/pki/samples.ts'

const right = async () => new Secret(passphrase)
const kinds: [string, ReturnType<typeof opensslCa>][] = [
  ['RSA', opensslCa(...caExtensions)],
  ['ECDSA', opensslCa(...ecKey, ...caExtensions)],
]

describe.each(kinds)('a PKCS#12 file of openssl, %s', (_, { folder, cert, key }) => {
  const file = join(folder, 'ca.p12')
  const export12 = (...options: string[]): Buffer => {
    const pass = ['-passout', `file:${join(folder, 'pass')}`]
    openssl('pkcs12', '-export', '-in', cert, '-inkey', key, '-name', 'ca', '-out', file, ...pass, ...options)
    return readFileSync(file)
  }

  test.each([
    ['with current algorithms', []],
    ['with old algorithms, RC2 and 3DES', ['-legacy']],
    ['without encryption', ['-keypbe', 'NONE', '-certpbe', 'NONE']],
  ])('is read %s', async (_, options) => {
    const { certificates, keys } = await readPkcs12(export12(...options), { file, passphrase: right })
    expect(certificates.map(({ pem }) => new X509Certificate(pem).raw)).toEqual([
      new X509Certificate(readFileSync(cert)).raw,
    ])
    expect(keys.map((each) => each.equals(createPrivateKey(readFileSync(key))))).toEqual([true])
  })

  test.each([[[]], [['-legacy']], [['-certpbe', 'PBE-SHA1-3DES']], [['-nomac']]])(
    'is read with a passphrase outside ASCII, and the options %j',
    async (options) => {
      const text = 'pässwörd €🔑'
      const bytes = export12('-passout', `pass:${text}`, ...options)
      const { keys } = await readPkcs12(bytes, { file, passphrase: async () => new Secret(text) })
      expect(keys.map((each) => each.equals(createPrivateKey(readFileSync(key))))).toEqual([true])
    },
  )

  test('is read without a question if its passphrase is empty', async () => {
    const { keys } = await readPkcs12(export12('-passout', 'pass:'), { file, passphrase: () => expect.unreachable() })
    expect(keys).toHaveLength(1)
  })

  test('is not confused with a certificate in DER', async () => {
    const reading = readPkcs12(new X509Certificate(readFileSync(cert)).raw, { file, passphrase: right })
    await expect(reading).rejects.toThrow('is not a PKCS#12 file')
  })

  test('is refused with a wrong passphrase', async () => {
    const reading = readPkcs12(export12(), { file, passphrase: async () => new Secret('battery staple') })
    await expect(reading).rejects.toMatchObject({
      exitCode: exitCode.usage,
      message: expect.stringContaining('wrong passphrase'),
    })
  })
})

test('refuses a file that is not PKCS#12', async () => {
  await expect(readPkcs12(Buffer.from('hello'), { file: 'ca.p12', passphrase: right })).rejects.toMatchObject({
    exitCode: exitCode.usage,
  })
})

describe.each(['ecdsa-p256', 'ecdsa-p384', 'rsa-2048'] as const)('a PKCS#12 file of ours, %s', (key) => {
  test.each(['pw', 'correct horse – ünïcode'])('is read by other programs with the password %s', async (text) => {
    const [ca, next] = await Promise.all([sampleCa(1), sampleCa(2)])
    const leaf = await makeLeaf(ca, leafRequest({ kind: 'client', cn: 'app', key }))
    const password = new Secret(text)
    const trusted = [ca.certificate, next.certificate]
    const made = (await makePkcs12(leaf, trusted, { name: 'app', password })).reveal()

    // openssl
    const folder = temporaryFolder()
    const [file, pass] = [join(folder, 'app.p12'), join(folder, 'pass')]
    writeFileSync(file, made)
    writeFileSync(pass, text)
    const read = (...options: string[]): string =>
      openssl('pkcs12', '-in', file, '-passin', `file:${pass}`, '-noenc', ...options)
    expect(new X509Certificate(read('-clcerts', '-nokeys')).serialNumber).toBe(leaf.certificate.serial)
    expect(read('-cacerts', '-nokeys').match(/BEGIN CERTIFICATE/g)).toHaveLength(2)
    expect(createPrivateKey(read('-nocerts')).equals(readKey(leaf.key))).toBe(true)

    // Node's TLS rejects a file if key and certificate do not match.
    createSecureContext({ pfx: Buffer.from(made), passphrase: text })
    expect(() => createSecureContext({ pfx: Buffer.from(made), passphrase: 'other' })).toThrow(/mac verify/i)
  })
})
