import { execFileSync } from 'node:child_process'
import { createPrivateKey } from 'node:crypto'
import { readFileSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { beforeEach, describe, expect, test, vi } from 'vitest'

import { exitCode } from '#base/errors.ts'
import { Secret } from '#base/secret.ts'
import type { Passphrase } from '#pki/ca-key.ts'
import { createPki, openPki } from '#pki/open.ts'
import { passphraseFrom } from '#pki/passphrase.ts'
import type { PkiStore } from '#pki/store.ts'
import { openssl, temporaryFolder } from '../../unit/pki/openssl.ts'
import { leafRequest, notBefore } from '../../unit/pki/samples.ts'

const tls = { key: 'ecdsa-p256', subject: {}, caYears: 10, leafDays: 365 } as const
const newCa = { from: 'new', key: 'ecdsa-p256', subject: {}, notBefore, years: 10 } as const
const words = 'correct horse – ünïcode'
const right: Passphrase = async () => new Secret(words)
const wrong: Passphrase = async () => new Secret('battery staple')

// Decrypting a key takes a third of a second on purpose.
vi.setConfig({ testTimeout: 30_000 })

let dir: string
beforeEach(() => {
  dir = join(temporaryFolder(), 'pki')
})
const create = (passphrase?: Passphrase) => createPki(dir, 'prod', tls, notBefore, passphrase)
const open = async (passphrase?: Passphrase): Promise<PkiStore> => {
  const store = await openPki(dir, 'prod', passphrase)
  if (!store) throw new Error('there is no store')
  return store
}
const issue = (store: PkiStore) => store.issue([{ ...leafRequest(), name: 'node1' }])
const keyFile = (revision: number) => join(dir, 'prod', String(revision), 'ca.key')

describe('a store with a passphrase', () => {
  test('encrypts its CA key with current parameters, and openssl can decrypt it', async () => {
    const store = await create(right)
    expect(readFileSync(keyFile(1), 'utf8')).toMatch(/^-----BEGIN ENCRYPTED PRIVATE KEY-----\n/)
    const shape = openssl('asn1parse', '-in', keyFile(1))
    for (const part of ['PBES2', 'PBKDF2', 'hmacWithSHA256', 'aes-256-cbc']) expect(shape).toContain(part)
    const iterations = /INTEGER\s+:([0-9A-F]+)/.exec(shape)?.[1] ?? ''
    expect(Number.parseInt(iterations, 16)).toBeGreaterThanOrEqual(600_000)
    const opened = execFileSync('openssl', ['pkey', '-in', keyFile(1), '-passin', 'stdin', '-pubout'], {
      input: `${words}\n`,
      encoding: 'utf8',
    })
    expect(opened).toBe(openssl('x509', '-in', join(dir, 'prod/1/ca.crt'), '-noout', '-pubkey'))
    await issue(store)
    expect((await open(right)).leaf('node1', 'server')).toBeDefined()
  })

  test('asks for the passphrase only to sign something', async () => {
    await issue(await create(right))
    const asked = vi.fn<Passphrase>(right)
    const store = await open(asked)
    store.leaf('node1', 'server')
    store.trust()
    await store.records.rememberFormed({ clusterId: '1', token: 't', formedAt: notBefore })
    expect(asked).not.toHaveBeenCalled()
    await issue(store)
    expect(asked.mock.calls).toEqual([['open']])
  })

  test('reports a wrong passphrase and writes nothing', async () => {
    await create(right)
    const before = readdirSync(join(dir, 'prod'))
    const times = { thisUpdate: notBefore, nextUpdate: new Date(Date.now() + 1e9) }
    for (const passphrase of [wrong, async () => new Secret('')]) {
      const store = await open(passphrase)
      for (const change of [
        () => issue(store),
        () => store.beginCa(newCa),
        () => store.renewCrl(times),
        () => store.proveKey(),
      ]) {
        const message = expect.stringContaining('passphrase')
        await expect(change()).rejects.toMatchObject({ exitCode: exitCode.usage, message })
      }
    }
    expect(readdirSync(join(dir, 'prod'))).toEqual(before)
  })

  test('explains what to add if the inventory no longer sets a passphrase', async () => {
    await create(right)
    await expect(issue(await open())).rejects.toMatchObject({
      exitCode: exitCode.usage,
      message: expect.stringContaining('is encrypted, but the inventory sets no passphrase'),
    })
  })

  test('encrypts the next CA too', async () => {
    await create(right)
    const store = await open(right)
    await store.beginCa(newCa)
    expect(readFileSync(keyFile(2), 'utf8')).toContain('BEGIN ENCRYPTED')
    await store.issueFrom(2)
    await issue(await open(right))
  })
})

describe('a store that was created without a passphrase', () => {
  test('encrypts the keys of all its CAs before it signs again', async () => {
    const store = await create()
    await store.beginCa(newCa)
    const plain = [1, 2].map((revision) => readFileSync(keyFile(revision), 'utf8'))
    for (const key of plain) expect(key).toContain('BEGIN PRIVATE KEY')
    const asked = vi.fn<Passphrase>(right)
    await issue(await open(asked))
    expect(asked.mock.calls).toEqual([['make'], ['open']])
    for (const [index, key] of plain.entries()) {
      const pem = readFileSync(keyFile(index + 1), 'utf8')
      expect(pem).toContain('BEGIN ENCRYPTED')
      expect(createPrivateKey({ key: pem, passphrase: words }).equals(createPrivateKey(key))).toBe(true)
    }
    expect(readdirSync(join(dir, 'prod/1')).toSorted()).toEqual(['ca.crt', 'ca.key', 'cluster.json', 'crl.der'])
    await issue(await open(right))
  })

  test('encrypts the remaining keys with the same passphrase after a run was killed between two keys', async () => {
    const store = await create()
    const plain = readFileSync(keyFile(1))
    await store.beginCa(newCa)
    await store.issueFrom(2)
    await issue(await open(right))
    writeFileSync(keyFile(1), plain)
    await expect(issue(await open(wrong))).rejects.toThrow(/wrong passphrase/)
    expect(readFileSync(keyFile(1))).toEqual(plain)
    await issue(await open(right))
    expect(createPrivateKey({ key: readFileSync(keyFile(1)), passphrase: words }).type).toBe('private')
  })

  test('keeps working without a passphrase', async () => {
    await create()
    await issue(await open())
    expect(readFileSync(keyFile(1), 'utf8')).toContain('BEGIN PRIVATE KEY')
  })
})

describe('a change of the passphrase', () => {
  const old = new Secret('battery staple')

  test('covers the keys of all CAs, also after an interruption', async () => {
    await (await create(wrong)).beginCa(newCa)
    const second = readFileSync(keyFile(2))
    expect(await (await open(right)).changePassphrase(old)).toBe(true)
    writeFileSync(keyFile(2), second)
    expect(await (await open(right)).changePassphrase(old)).toBe(true)
    expect(await (await open(right)).changePassphrase(old)).toBe(false)
    for (const revision of [1, 2])
      expect(createPrivateKey({ key: readFileSync(keyFile(revision)), passphrase: words }).type).toBe('private')
  })

  test('changes nothing if the old passphrase opens only one of two trusted CAs', async () => {
    await (await create(wrong)).beginCa(newCa)
    const key = createPrivateKey({ key: readFileSync(keyFile(2)), passphrase: old.reveal() })
    writeFileSync(keyFile(2), key.export({ type: 'pkcs8', format: 'pem', cipher: 'aes-256-cbc', passphrase: 'third' }))
    const before = readFileSync(keyFile(1), 'utf8')
    await expect((await open(right)).changePassphrase(old)).rejects.toMatchObject({ code: 'passphrase-wrong' })
    expect(readFileSync(keyFile(1), 'utf8')).toBe(before)
  })

  test('changes nothing if the old passphrase is wrong, or is still that of the inventory', async () => {
    await create(wrong)
    const before = readFileSync(keyFile(1), 'utf8')
    await expect((await open(right)).changePassphrase(new Secret('typo'))).rejects.toMatchObject({
      code: 'passphrase-wrong',
    })
    await expect((await open(wrong)).changePassphrase(old)).rejects.toMatchObject({ exitCode: exitCode.usage })
    expect(readFileSync(keyFile(1), 'utf8')).toBe(before)
  })
})

describe('a passphrase that is typed', () => {
  const source = { from: 'prompt', label: 'passphrase' } as const

  test('is typed twice if it is new', async () => {
    const said = ['one', 'two']
    const reveal = vi.fn<(from: unknown) => Promise<Secret>>(async () => new Secret(said.shift() ?? ''))
    await expect(passphraseFrom(source, reveal)?.('make')).rejects.toMatchObject({ exitCode: exitCode.usage })
    expect(reveal.mock.calls).toEqual([[source], [{ ...source, label: 'passphrase, again' }]])
  })

  test('is read once if it opens a key or comes from a file', async () => {
    const reveal = vi.fn<() => Promise<Secret>>(async () => new Secret('one'))
    await passphraseFrom(source, reveal)?.('open')
    await passphraseFrom({ from: 'file', path: '/p' }, reveal)?.('make')
    expect(reveal).toHaveBeenCalledTimes(2)
  })

  test('is not requested if the inventory sets none', () => {
    expect(passphraseFrom(undefined, async () => new Secret(''))).toBeUndefined()
  })
})
