import { Decrypter, Encrypter, generateIdentity, identityToRecipient } from 'age-encryption'
import { expect, test } from 'vitest'

import { Secret } from '#base/secret.ts'
import { generatedPassphrase } from '#features/state/format/generated-passphrase.ts'
import { newKey, seal, unseal } from '#features/state/format/keyring.ts'
import { refuseWeak } from '#features/state/format/strength.ts'
import { inventory, twoControllers } from './controllers.ts'

const passphrase = new Secret('schön lang')
const given = async (): Promise<Secret[]> => [passphrase]
const plain = Buffer.from('content')

test('the passphrase of the library opens a sealed file, and the other way round', async () => {
  const decrypter = new Decrypter()
  decrypter.addPassphrase(passphrase.reveal())
  expect(await decrypter.decrypt(await seal(plain, newKey(passphrase, 2)), 'text')).toBe('content')
  const encrypter = new Encrypter()
  encrypter.setPassphrase(passphrase.reveal())
  encrypter.setScryptWorkFactor(2)
  expect(await unseal(Buffer.from(await encrypter.encrypt(plain)), given)).toMatchObject({ plain })
})

test('each state has its own salt and file key, also after one that was opened', async () => {
  const one = await seal(plain, newKey(passphrase, 2))
  const opened = await unseal(one, given)
  const other = await seal(plain, typeof opened === 'string' ? expect.fail(opened) : opened.key)
  const decrypter = new Decrypter()
  decrypter.addPassphrase(passphrase.reveal())
  expect(await decrypter.decryptHeader(one)).not.toEqual(await decrypter.decryptHeader(other))
  expect(one.toString('latin1').split('\n')[1]).not.toBe(other.toString('latin1').split('\n')[1])
})

test('a file of 1.0.0 and 1.1.0, which wrapped the file key themselves, still opens', async () => {
  const sealed = Buffer.from(
    'YWdlLWVuY3J5cHRpb24ub3JnL3YxCi0+IHNjcnlwdCB4dWJNUHV4MXF1L01pUzRPRU1xWjB3IDIKWDZGUnhMMnhEcjYvaDlJYnBPZ2NnM09NbXdaMUtLU0dWS0h1TmxoUWJrcwotLS0gc0tEeDdzTDUvS0o2dFEzT29zTHhobnlHS2RDWUk5YllPcHBoNy9EWlk3awogaZ+Id0HbTNPdhf5bafCEgLYEDHb/tSeATwR+SuRAAy+uFm3Mmh0=',
    'base64',
  )
  expect(await unseal(sealed, given)).toMatchObject({ plain })
  expect(await unseal(sealed, async () => [new Secret('another')])).toBe('locked')
  for (const length of sealed.keys()) expect(await unseal(sealed.subarray(0, length), given)).toBe('damaged')
})

test('no changed byte goes unnoticed', async () => {
  const sealed = await seal(plain, newKey(passphrase, 2))
  for (const [index, byte] of sealed.entries())
    expect(await unseal(Buffer.from(sealed.with(index, byte ^ 1)), given), `byte ${index}`).toMatch(
      /^(locked|damaged)$/,
    )
})

test('a file for a public key, or with an excessive work factor, is refused without the passphrase', async () => {
  const encrypter = new Encrypter()
  encrypter.addRecipient(await identityToRecipient(await generateIdentity()))
  const costly = (await seal(plain, newKey(passphrase, 2))).toString('latin1').replace(' 2\n', ' 30\n')
  for (const file of [await encrypter.encrypt(plain), Buffer.from(costly, 'latin1'), Buffer.alloc(0)])
    expect(await unseal(Buffer.from(file), () => Promise.reject(new Error('asked')))).toBe('damaged')
})

test('a state has no key in plain text, and no file outside its directories', async () => {
  const { ana } = await twoControllers()
  const state = await ana.change(() => ana.issue('app'))
  expect(String(state.files.get('pki/1/ca.key'))).toContain('PRIVATE KEY')
  expect(state.sealed.toString('latin1')).not.toMatch(/PRIVATE KEY|prod|laptop/)
  const outside = { ...state, inventory: { ...inventory, sources: { '../../.profile': '' } } }
  await expect(ana.vault.seal(outside, state.files, state.key)).rejects.toMatchObject({ code: 'state-not-stored' })
})

test('guessable passphrases are refused, and generated ones are not', () => {
  for (const weak of [
    '',
    'Summer2026!',
    'correct horse battery staple',
    'etcd-prod-passphrase',
    'a'.repeat(60),
    'qwertyuiop1234567890',
  ])
    expect(() => refuseWeak(new Secret(weak), ['prod']), weak).toThrow('easy to guess')
  const generated = generatedPassphrase()
  expect(generated.reveal()).toMatch(/^\w{4}(-\w{4}){4}$/)
  refuseWeak(generated, ['prod'])
})
