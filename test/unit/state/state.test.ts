import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { afterEach, beforeEach, expect, test, vi } from 'vitest'

import { Secret } from '#base/secret.ts'
import type { Cluster, RevealSecret } from '#inventory/model.ts'
import { openState } from '#state/state.ts'
import { cluster } from '../observe/samples.ts'

const { tls } = cluster({ tls: { mode: 'mutual' } })
const operation = { name: 'upgrade', args: {}, finish: 'etcd-deploy upgrade', since: '', controller: '', told: [] }
let folder: string

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'state-'))
})
afterEach(() => rmSync(folder, { recursive: true }))

test('reading a cluster without state creates no file', async () => {
  const state = open()
  expect([await state.openPki(), await state.record.read()]).toEqual([undefined, undefined])
  expect(readdirSync(folder)).toEqual([])
})

test('each call finds what another run has written to pki/ since the last one', async () => {
  const [mine, other] = [open(), open()]
  expect(await mine.openPki()).toBeUndefined()
  const store = await other.createPki(tls, new Date())
  expect(await mine.openPki()).toMatchObject({ folder: join(folder, 'pki/prod'), records: { formed: undefined } })
  await store.records.rememberFormed({ clusterId: 'cafe', token: 'token', formedAt: new Date() })
  expect((await mine.openPki())?.records.formed?.clusterId).toBe('cafe')
})

test('the operation record is beside the inventory, and each call reads it again', async () => {
  const [mine, other] = [open(), open()]
  const file = join(folder, '.etcd-deploy/prod.operation.json')
  await other.record.write({ ...operation, onHosts: true, suspended: operation })
  expect(JSON.parse(readFileSync(file, 'utf8'))).toEqual({
    version: 1,
    ...operation,
    onHosts: true,
    beneath: operation,
  })
  expect(await mine.record.read()).toEqual({ ...operation, onHosts: true, suspended: operation })
  await other.record.remove()
  expect([existsSync(file), await mine.record.read()]).toEqual([false, undefined])
})

test('only a store that is opened to sign reads the passphrase, and only when it needs the key', async () => {
  const reveal = vi.fn<RevealSecret>(() => Promise.resolve(new Secret('correct horse')))
  const state = open({ passphrase: { from: 'env', name: 'PASSPHRASE' } }, reveal)
  await state.createPki(tls, new Date())
  reveal.mockClear()
  const [toRead, toSign] = [await state.openPki(), await state.openPkiToSign()]
  await expect(state.provePassphrase(toRead)).rejects.toThrow('passphrase')
  expect(reveal).not.toHaveBeenCalled()
  await state.provePassphrase(toSign)
  expect(reveal).toHaveBeenCalledOnce()
})

test('the directory of snapshots is private, and Git ignores it', () => {
  const snapshots = open().snapshotFolder()
  expect(snapshots).toBe(join(folder, '.etcd-deploy/snapshots'))
  expect(statSync(snapshots).mode & 0o777).toBe(0o700)
  expect(readFileSync(join(snapshots, '.gitignore'), 'utf8')).toBe('*\n')
})

function open(pki: Partial<Cluster['pki']> = {}, reveal?: RevealSecret) {
  return openState(
    { name: 'prod', file: join(folder, 'inventory.ts'), pki: { dir: join(folder, 'pki'), ...pki } },
    reveal,
  )
}
