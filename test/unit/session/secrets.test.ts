import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { expect, onTestFinished, test } from 'vitest'

import { secretReader } from '#session/secrets.ts'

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
