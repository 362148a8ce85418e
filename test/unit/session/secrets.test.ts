import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import { secretReader, setInventoryOf } from '#session/secrets.ts'
import { minimal, resolved } from '../inventory/samples.ts'

test.each(['sesame', 'sesame\n', 'sesame\r\n\r\n', 'sesame\r'])(
  'the file %j contains the secret "sesame"',
  async (text) => {
    const folder = mkdtempSync(join(tmpdir(), 'etcd-deploy-secrets-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    const path = join(folder, 'secret')
    writeFileSync(path, text)
    const ask = () => Promise.reject(new Error('no question is expected'))
    const secret = await secretReader({ secret: ask })({ from: 'file', path })
    expect(secret.reveal()).toBe('sesame')
  },
)

test('the error about a missing secret names the other missing ones of the inventory', async () => {
  const reveal = secretReader({ secret: () => Promise.reject(new Error('no question is expected')) })
  const users = {
    present: { roles: [], password: { env: 'PATH' } },
    absent: { roles: [], password: { env: 'NO_USER' } },
  }
  const keys = { state: { passphrase: { env: 'NO_STATE' } }, tls: { pki: { passphrase: { file: '/no/ca' } } } }
  setInventoryOf(reveal, resolved(minimal({ ...keys, auth: { users } })))
  await expect(reveal({ from: 'env', name: 'NO_STATE' })).rejects.toMatchObject({
    next: [
      expect.stringContaining('NO_STATE'),
      expect.stringMatching(/: file \/no\/ca, environment variable NO_USER$/),
    ],
  })
})
