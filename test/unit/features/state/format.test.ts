import { Decrypter, Encrypter, generateIdentity, identityToRecipient } from 'age-encryption'
import { expect, test } from 'vitest'

import { Secret } from '#base/secret.ts'
import { newKey, seal, unseal } from '#features/state/format/keyring.ts'
import { generatedPassphrase, refuseWeak } from '#features/state/format/strength.ts'
import { inventory, twoControllers } from './controllers.ts'

const passphrase = new Secret('schön lang')
const given = async (): Promise<Secret[]> => [passphrase]
const plain = Buffer.from('content')

test('the passphrase of the library opens a sealed file, and the other way round', async () => {
  const decrypter = new Decrypter()
  decrypter.addPassphrase(passphrase.reveal())
  expect(await decrypter.decrypt(await seal(plain, await newKey(passphrase, 2)), 'text')).toBe('content')
  const encrypter = new Encrypter()
  encrypter.setPassphrase(passphrase.reveal())
  encrypter.setScryptWorkFactor(2)
  expect(await unseal(Buffer.from(await encrypter.encrypt(plain)), given)).toMatchObject({ plain })
})

test('states share their header, so that one derived key opens all, but not their nonce', async () => {
  const key = await newKey(passphrase, 2)
  const [one, other] = [await seal(plain, key), await seal(plain, key)]
  const header = one.indexOf('\n', one.indexOf('\n--- ') + 1) + 1
  expect(one.subarray(0, header)).toEqual(other.subarray(0, header))
  expect(one.subarray(header, header + 16)).not.toEqual(other.subarray(header, header + 16))
})

test('no changed byte goes unnoticed', async () => {
  const sealed = await seal(plain, await newKey(passphrase, 2))
  for (const [index, byte] of sealed.entries())
    expect(await unseal(Buffer.from(sealed.with(index, byte ^ 1)), given), `byte ${index}`).toMatch(
      /^(locked|damaged)$/,
    )
})

test('a file for a public key, or with an excessive work factor, is refused without the passphrase', async () => {
  const encrypter = new Encrypter()
  encrypter.addRecipient(await identityToRecipient(await generateIdentity()))
  const costly = (await seal(plain, await newKey(passphrase, 2))).toString('latin1').replace(' 2\n', ' 30\n')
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
