import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { gzipSync, zstdCompressSync } from 'node:zlib'

import { afterEach, beforeEach, expect, test } from 'vitest'

import { unpackedSnapshot } from '#features/past/backups/unpack.ts'

let folder: string
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'unpack-'))
})
afterEach(() => rmSync(folder, { recursive: true }))

const text = 'a snapshot'
/** What `zip` writes for a file with this text. */
const zipped =
  'UEsDBBQAAAAAAAAAIVzHTzEWCgAAAAoAAAACAAAAZGJhIHNuYXBzaG90UEsBAhQDFAAAAAAAAAAhXMdPMRYKAAAACgAAAAIAAAAAAAAAAAAAAKQBAAAAAGRiUEsFBgAAAAABAAEAMAAAACoAAAAAAA=='

test.each([
  ['db.gz', gzipSync(text)],
  ['db.zst', zstdCompressSync(text)],
  ['db.zip', Buffer.from(zipped, 'base64')],
])('unpacks %s into a private file, and removes it', async (name, bytes) => {
  const file = join(folder, name)
  writeFileSync(file, bytes)
  const { path, remove } = await unpackedSnapshot(file)
  expect(readFileSync(path, 'utf8')).toBe(text)
  expect(statSync(path).mode & 0o777).toBe(0o600)
  await remove()
  expect([existsSync(path), existsSync(file)]).toEqual([false, true])
})

test('uses other files as they are', async () => {
  const file = join(folder, 'db')
  writeFileSync(file, text)
  const { path, remove } = await unpackedSnapshot(file)
  await remove()
  expect([path, readFileSync(file, 'utf8')]).toEqual([file, text])
})

test('names a file that is cut', async () => {
  const file = join(folder, 'db.gz')
  writeFileSync(file, gzipSync(text).subarray(0, 15))
  await expect(unpackedSnapshot(file)).rejects.toThrow(/db\.gz cannot be unpacked/)
})
