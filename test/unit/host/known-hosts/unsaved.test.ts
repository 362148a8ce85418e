import { accessSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

import { expect, test, vi } from 'vitest'

import { unsavedHostKey } from '#host/known-hosts/unsaved.ts'
import { temporaryFolder } from '../../pki/openssl.ts'
import { ed25519, line } from './host-keys.ts'

// Modes do not stop root.
vi.mock('node:fs', { spy: true })

test.each([
  ['10.0.0.9', false, undefined],
  ['10.0.0.1', true, undefined],
  ['10.0.0.9', true, '10.0.0.9'],
])('for %s, with a read-only file: %s, the missing name is %s', async (host, isReadOnly, name) => {
  const file = join(temporaryFolder(), 'known_hosts')
  writeFileSync(file, line('10.0.0.1', ed25519))
  vi.mocked(accessSync).mockImplementationOnce(() => {
    if (isReadOnly) throw new Error('EROFS')
  })
  expect((await unsavedHostKey({ host, port: 22, knownHosts: [file] }))?.name).toBe(name)
})
