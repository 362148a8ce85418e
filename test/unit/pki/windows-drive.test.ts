import { mkdirSync, mkdtempSync, readdirSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { expect, test, vi } from 'vitest'

import { createPki, openPki } from '#pki/open.ts'

// On a Windows drive in WSL, every file has mode 0777, whatever was asked for.
vi.mock('node:fs', async (importOriginal) => {
  const fs = await importOriginal<typeof import('node:fs')>()
  const lstatSync = (path: string) => {
    const stats = fs.lstatSync(path)
    return Object.assign(stats, { mode: stats.mode | 0o777 })
  }
  return { ...fs, lstatSync }
})

const newRoot = (): string => join(mkdtempSync(join(tmpdir(), 'drive-')), 'pki')
const refusal = { code: 'pki-exposed', next: expect.arrayContaining([expect.stringMatching(/^move .* in WSL/)]) }

test('if chmod cannot help, the advice is to move pki/ to another disk', async () => {
  const root = newRoot()
  mkdirSync(root, 0o700)
  await expect(openPki(root, 'prod')).rejects.toMatchObject(refusal)
  expect(readdirSync(root)).toEqual([])
})

test('no CA key is written to such a drive', async () => {
  const root = newRoot()
  const tls = { key: 'ecdsa-p256', subject: {}, caYears: 1, leafDays: 1 } as const
  await expect(createPki(root, 'prod', tls, new Date())).rejects.toMatchObject(refusal)
  expect(readdirSync(root)).toEqual([])
})
