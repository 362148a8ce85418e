import { readFileSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'

import { Secret } from '#base/secret.ts'
import { readCertificate } from '#pki/certificate.ts'
import { keyPem } from '#pki/keys.ts'
import { createPkiFrom, openPki } from '#pki/open.ts'
import { madePki, site } from '../../../../unit/features/certificates/certs/run.ts'
import type { Site } from '../../../../unit/features/certificates/certs/run.ts'
import { craftCa, nameOf, text, type Crafted } from '../../../../unit/pki/crafted.ts'
import { caExtensions, opensslCa, passphrase } from '../../../../unit/pki/foreign-material.ts'
import { openssl, temporaryFile } from '../../../../unit/pki/openssl.ts'
import { leafRequest } from '../../../../unit/pki/samples.ts'

const ca = opensslCa(...caExtensions)
const path = (name: string): string => join(ca.folder, name)
writeFileSync(path('large'), '')
truncateSync(path('large'), 300 * 2 ** 20)
openssl('pkcs8', '-topk8', '-in', ca.key, '-out', path('encrypted.key'), '-passout', `file:${path('pass')}`)
openssl(
  'pkcs12',
  '-export',
  '-in',
  ca.cert,
  '-inkey',
  ca.key,
  '-out',
  path('ca.p12'),
  '-passout',
  `file:${path('pass')}`,
)

let at: Site
beforeEach(() => {
  at = site()
})
const opened = async () => openPki(join(at.folder, 'pki'), 'prod')

describe('before the first up', () => {
  test.each([
    ['certificate and key', ['--ca-cert', ca.cert, '--ca-key', ca.key]],
    [
      'an encrypted key',
      ['--ca-cert', ca.cert, '--ca-key', path('encrypted.key'), '--passphrase', `file:${path('pass')}`],
    ],
    ['PKCS#12', ['--p12', path('ca.p12'), '--passphrase', `file:${path('pass')}`]],
  ])('%s: the imported CA becomes the CA of the cluster', async (_, options) => {
    const told = await at.certs('import-ca', ...options)
    expect(told).toMatchObject({ code: 0, stdout: '' })
    const store = await opened()
    expect(store?.ca().subject).toBe('CN=foreign CA')
    expect(store?.trusted).toEqual([1])
    expect((await at.certs('issue', 'app', '--out', join(at.folder, 'app'))).code).toBe(0)
    const files = [ca.cert, join(at.folder, 'app/app.crt')]
    expect(openssl('verify', '-purpose', 'sslclient', '-CAfile', ...files)).toContain('OK')
  })

  test('the key is encrypted with the passphrase of the inventory', async () => {
    writeFileSync(path('ours'), 'another one')
    at = site({ pki: { passphrase: { file: path('ours') } } })
    expect((await at.certs('import-ca', '--ca-cert', ca.cert, '--ca-key', ca.key)).code).toBe(0)
    expect(readFileSync(join(at.folder, 'pki/prod/1/ca.key'), 'utf8')).toContain('BEGIN ENCRYPTED')
    expect((await at.certs('issue', 'app', '--out', join(at.folder, 'app'))).code).toBe(0)
    writeFileSync(path('ours'), 'mistaken')
    const wrong = await at.certs('issue', 'app', '--out', join(at.folder, 'app'))
    expect(wrong).toMatchObject({ code: 2, stderr: expect.stringContaining('wrong passphrase') })
    expect(wrong.stderr).not.toMatch(/mistaken|another one/)
  })
})

test('if the cluster already has a CA, the imported one waits for a rotation; a second import changes nothing', async () => {
  await madePki(at)
  const told = await at.certs('import-ca', '--ca-cert', ca.cert, '--ca-key', ca.key)
  expect(told).toMatchObject({ code: 0, stderr: expect.stringContaining('rotate-certs --ca --to imported') })
  const store = await opened()
  expect([store?.generation, store?.trusted, store?.importedTarget]).toEqual([1, [1], 2])
  await at.certs('import-ca', '--ca-cert', ca.cert, '--ca-key', ca.key)
  expect((await opened())?.revision).toBe(store?.revision)
})

test('an import of the current CA changes nothing', async () => {
  await at.certs('import-ca', '--ca-cert', ca.cert, '--ca-key', ca.key)
  const again = await at.certs('import-ca', '--ca-cert', ca.cert, '--ca-key', ca.key)
  expect(again).toMatchObject({ code: 0, stderr: expect.stringContaining('the cluster already uses the CA') })
})

test('a CA that only some releases of etcd accept is refused, unless the cluster has it already', async () => {
  const strict = opensslCa(...caExtensions, '-addext', 'inhibitAnyPolicy=critical,0', '-subj', '/CN=strict')
  const args = ['--ca-cert', strict.cert, '--ca-key', strict.key]
  const refused = {
    code: 2,
    stderr: expect.stringContaining('some releases of etcd reject: inhibitAnyPolicy') as string,
  }
  expect(await at.certs('import-ca', ...args)).toMatchObject(refused)
  const certificate = readCertificate(readFileSync(strict.cert))
  await (await madePki(at)).importCa({ certificate, key: new Secret(readFileSync(strict.key, 'utf8')) })
  expect(await at.certs('import-ca', ...args)).toMatchObject({ code: 0 })
})

describe('refuses, and creates nothing', () => {
  const other = opensslCa(...caExtensions, '-subj', '/CN=other')
  writeFileSync(path('wrong'), `not ${passphrase}`)
  test.each([
    ['no file', [], 'name one CA'],
    ['a certificate without a key', ['--ca-cert', ca.cert], 'name one CA'],
    ['two CAs', ['--ca-cert', ca.cert, '--ca-key', ca.key, '--p12', path('ca.p12')], 'name one CA'],
    ['a file that is too large', ['--ca-cert', path('large'), '--ca-key', ca.key], 'has 300 MiB'],
    ['a missing file', ['--ca-cert', path('none'), '--ca-key', ca.key], 'cannot be read'],
    ['a key instead of a certificate', ['--ca-cert', ca.key, '--ca-key', ca.key], 'no certificate in PEM or DER'],
    ['the key of another CA', ['--ca-cert', ca.cert, '--ca-key', other.key], 'key does not belong'],
    [
      'the wrong passphrase',
      ['--ca-cert', ca.cert, '--ca-key', path('encrypted.key'), '--passphrase', `file:${path('wrong')}`],
      'wrong passphrase',
    ],
    [
      'a PKCS#12 file without a CA',
      ['--p12', ca.cert, '--passphrase', `file:${path('pass')}`],
      'is not a PKCS#12 file',
    ],
    [
      'a certificate instead of a revocation list',
      ['--ca-cert', ca.cert, '--ca-key', ca.key, '--crl', ca.cert],
      'not a revocation list',
    ],
  ])('%s', async (_, options, message) => {
    expect(await at.certs('import-ca', ...options)).toMatchObject({ code: 2, stderr: expect.stringContaining(message) })
    expect(await opened()).toBeUndefined()
  })

  test('an encrypted key without a passphrase and a terminal', async () => {
    const told = await at.certs('import-ca', '--ca-cert', ca.cert, '--ca-key', path('encrypted.key'))
    expect(told).toMatchObject({ code: 3, stderr: expect.stringContaining('--passphrase file:') })
  })

  test('a revocation list of another CA', async () => {
    writeFileSync(path('index.txt'), '')
    writeFileSync(path('own.cnf'), `[ca]\ndefault_ca=own\n[own]\ndatabase=${path('index.txt')}\ndefault_md=sha256\n`)
    const list = ['-config', path('own.cnf'), '-cert', other.cert, '-keyfile', other.key, '-crldays', '30']
    openssl('ca', '-gencrl', ...list, '-out', path('other.crl'))
    const told = await at.certs('import-ca', '--ca-cert', ca.cert, '--ca-key', ca.key, '--crl', path('other.crl'))
    expect(told).toMatchObject({ code: 2, stderr: expect.stringContaining('revocation list of another CA') })
    expect(await opened()).toBeUndefined()
  })
})

describe('a renewed CA: a new certificate for the same name and key', () => {
  const renewed = opensslCa(...caExtensions, '-key', ca.key, '-days', '4000')
  const args = (cert: string) => ['--ca-cert', cert, '--ca-key', ca.key]

  test('replaces the old certificate, and all issued certificates stay valid', async () => {
    await at.certs('import-ca', ...args(ca.cert))
    await at.certs('issue', 'app', '--out', join(at.folder, 'app'))
    const imported = await at.certs('import-ca', ...args(renewed.cert))
    expect(imported).toMatchObject({ code: 0, stderr: expect.stringMatching(/renewed the CA .* etcd-deploy up/) })
    const store = await opened()
    expect(store?.trusted).toEqual([1])
    expect(store?.ca().fingerprint).toBe(readCertificate(readFileSync(renewed.cert)).fingerprint)
    expect(openssl('verify', '-CAfile', renewed.cert, join(at.folder, 'app/app.crt'))).toContain('OK')
  })

  test('after the old certificate has expired, all members must restart together', async () => {
    await at.certs('import-ca', ...args(ca.cert))
    const { notAfter } = readCertificate(readFileSync(ca.cert))
    vi.useFakeTimers({ toFake: ['Date'], now: notAfter.getTime() + 1000 })
    onTestFinished(() => void vi.useRealTimers())
    const imported = await at.certs('import-ca', ...args(renewed.cert))
    expect(imported).toMatchObject({
      code: 0,
      stderr: expect.stringMatching(/etcd-deploy stop -i \S+, then etcd-deploy up/),
    })
  })

  test('is not replaced with its certificate from before the renewal', async () => {
    await at.certs('import-ca', ...args(renewed.cert))
    expect((await at.certs('import-ca', ...args(ca.cert))).code).toBe(0)
    expect((await opened())?.ca().notAfter).toEqual(readCertificate(readFileSync(renewed.cert)).notAfter)
  })

  test('with another key it is refused, as both have the same name', async () => {
    await at.certs('import-ca', ...args(ca.cert))
    const other = opensslCa(...caExtensions)
    const refused = await at.certs('import-ca', '--ca-cert', other.cert, '--ca-key', other.key)
    expect(refused).toMatchObject({ code: 2, stderr: expect.stringContaining('another CA with the subject') })
  })
})

describe('a CA with a negative serial number, which only an older etcd reads', () => {
  const name = nameOf(text(0x13, 'Old'))
  const old = craftCa({ name, serial: 'f9', notAfter: text(0x17, '490101000000Z') })
  const imported = ({ certificate, key }: Crafted) =>
    at.certs('import-ca', '--ca-cert', temporaryFile(certificate.pem), '--ca-key', temporaryFile(keyPem(key).reveal()))
  const inUse = async (): Promise<void> => {
    const ofOld = { ca: { certificate: old.certificate, key: keyPem(old.key) }, revoked: [] }
    const store = await createPkiFrom(join(at.folder, 'pki'), 'prod', ofOld, {
      thisUpdate: new Date(),
      nextUpdate: new Date(),
    })
    await store.issue([{ ...leafRequest(), name: 'node1' }])
  }

  test('is refused for a new cluster', async () => {
    expect(await imported(old)).toMatchObject({ code: 2, stderr: expect.stringContaining('negative serial') })
  })

  test('can be renewed and replaced in a cluster that uses it', async () => {
    await inUse()
    const renewed = await imported(craftCa({ name, serial: 'f8', key: old.key }))
    expect(renewed).toMatchObject({ code: 0, stderr: expect.stringContaining('renewed the CA') })
    expect((await imported(craftCa())).stderr).toContain('rotate-certs --ca --to imported')
  })

  test('is not renewed by a certificate with its name in another string type, as etcd would reject all present ones', async () => {
    await inUse()
    const respelled = await imported(craftCa({ name: nameOf(text(0x0c, 'Old')), key: old.key }))
    expect(respelled).toMatchObject({ code: 2, stderr: expect.stringContaining('the bytes of its name') })
  })
})
