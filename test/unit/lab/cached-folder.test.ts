import { mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

import { expect, onTestFinished, test, vi } from 'vitest'

import { cachedFolder } from '../../lab/cached-folder.ts'

test('two hosts share one download, and accept that of another lab that has ended first', async () => {
  const cache = mkdtempSync(join(tmpdir(), 'cache-'))
  onTestFinished(() => rmSync(cache, { recursive: true }))
  const place = join(cache, 'packages')
  const make = vi.fn<(scratch: string) => Promise<string>>(async (scratch) => {
    mkdirSync(join(scratch, 'own'))
    mkdirSync(join(place, 'other'), { recursive: true })
    return scratch
  })
  expect(await Promise.all([cachedFolder(place, make), cachedFolder(place, make)])).toEqual([place, place])
  expect(make).toHaveBeenCalledOnce()
  expect(readdirSync(cache, { recursive: true })).toEqual(['packages', 'packages/other'])
})
