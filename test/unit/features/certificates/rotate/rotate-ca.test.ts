import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterEach, expect, test, vi } from 'vitest'

import { exitCode } from '#base/errors.ts'
import { rotateCerts } from '#features/certificates/rotate/command.ts'
import * as connect from '#host/connect.ts'
import { createPki, openPki } from '#pki/open.ts'
import { usualRelease } from '../../../../lab/releases/versions.ts'

const folder = mkdtempSync(join(tmpdir(), 'rotate-ca-'))
afterEach(() => {
  vi.restoreAllMocks()
  vi.unstubAllEnvs()
  rmSync(folder, { recursive: true })
})

test('refuses --to imported during a rotation to another CA', async () => {
  const file = join(folder, 'inventory.ts')
  writeFileSync(
    file,
    `export default { cluster: 'prod', version: '${usualRelease}', nodes: { node1: { address: '10.0.0.1' } } }\n`,
  )
  const tls = { key: 'ecdsa-p256', subject: {}, caYears: 1, leafDays: 9 } as const
  const store = await createPki(join(folder, 'pki'), 'prod', tls, new Date())
  await store.beginCa({ from: 'new', key: 'ecdsa-p256', subject: {}, years: 1, notBefore: new Date() })
  vi.stubEnv('XDG_STATE_HOME', join(folder, 'state'))
  vi.spyOn(connect, 'connectAll').mockResolvedValue(new Map())
  let stdout = ''
  vi.spyOn(process.stdout, 'write').mockImplementation((text) => {
    stdout += String(text)
    return true
  })
  expect(await rotateCerts({ inventory: file, ca: true, to: 'imported', yes: true, json: true })).toBe(exitCode.refused)
  expect(stdout).toMatch(/a rotation to the CA \\"CN=etcd CA prod 2\\" is in progress/)
  expect((await openPki(join(folder, 'pki'), 'prod'))?.revision).toBe(store.revision)
})
