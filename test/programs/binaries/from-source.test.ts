import { readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'

import { afterEach, expect, test, vi } from 'vitest'

import { cachedBinaries, getBinaries, type BinaryRequest } from '#binaries/get.ts'
import { usualRelease } from '../../lab/releases/versions.ts'
import { failure } from '../../unit/binaries/failure.ts'
import { amd64, arm64, elf, temporaryFolder } from '../../unit/binaries/fakes.ts'

afterEach(() => vi.unstubAllEnvs())

/** Returns a request on a controller whose `go` is this script, or that has no Go. */
async function withGo(script?: string) {
  const folder = await temporaryFolder()
  if (script !== undefined)
    await writeFile(join(folder, 'go'), `#!/bin/sh\nPATH=/usr/bin:/bin\n${script}`, { mode: 0o755 })
  await writeFile(join(folder, 'amd64'), elf(amd64))
  await writeFile(join(folder, 'arm64'), elf(arm64))
  vi.stubEnv('PATH', folder)
  const { signal } = new AbortController()
  return {
    source: { kind: 'source' },
    version: usualRelease,
    arch: 'amd64',
    signal,
    cacheDir: join(folder, 'cache'),
  } satisfies BinaryRequest
}

test('each architecture has its own build in the cache', async () => {
  const request = await withGo('[ "$1" != build ] || cp "${0%/*}/$GOARCH" "$5"')
  const built = await getBinaries({ ...request, arch: 'arm64' })
  expect(built.kind === 'files' && (await readFile(built.files.etcd.path))).toEqual(elf(arm64))
  expect(await cachedBinaries({ ...request, arch: 'arm64' })).toEqual(built)
  expect(await cachedBinaries(request)).toBeUndefined()
})

test.each([
  [undefined, { message: `etcd ${usualRelease} cannot be built for amd64: the controller has no Go` }],
  ['echo off', { tried: 'go env GOSUMDB', exitCode: 2 }],
  [
    '[ "$1" != get ] || { echo "go: downloading x"; echo "checksum mismatch"; exit 1; } >&2',
    { answered: 'checksum mismatch' },
  ],
])('a failed build leaves nothing in the cache: %s', async (script, facts) => {
  const request = await withGo(script)
  expect(await failure(getBinaries(request))).toMatchObject(facts)
  expect(await readdir(request.cacheDir)).toEqual([])
})
